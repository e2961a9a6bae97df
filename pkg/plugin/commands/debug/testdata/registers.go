// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

// This program crashes with arguments in registers. Its argument selects the situation.
package main

import "os"

type order struct {
	cents   int
	code    string
	amounts []int
}

type coupon struct{ percent int }

var (
	coupons = map[string]*coupon{}
	last    = &order{5990, "SUMMER", []int{1250, 990}}
	sum     int
)

//go:noinline
func pick(o *order, index int) int { return o.amounts[index] }

//go:noinline
func leaf(o *order, c *coupon, rate int) int { o.cents++; return o.cents*c.percent + rate }

// busy has its arguments on the stack when it crashes.
//
//go:noinline
func busy(o *order, code string, rate int) int {
	c := coupons[code]
	total := o.cents*c.percent + rate
	println(total, code, o.cents)
	return total
}

//go:noinline
func spin(o *order, rate int) int {
	for sum != -1 {
		sum = sum&0xffff + rate + o.cents
	}
	return sum
}

//go:noinline
func handle(o *order, mode string, id int) int {
	switch mode {
	case "index":
		return pick(o, len(os.Args)+5) + id + o.cents
	case "leaf":
		return leaf(o, coupons[o.code], 977) + id + o.cents
	case "spin":
		return spin(o, 977) + id + o.cents
	}
	return busy(o, o.code, 977) + id + o.cents
}

func main() { os.Exit(handle(last, os.Args[1], 4711)) }
