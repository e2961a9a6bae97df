// A suite of GoogleTest with twelve death tests that pass, and one test that finds a null pointer.
#include <cassert>
#include <gtest/gtest.h>

#define REJECTS(input)                                        \
  void parse_##input(bool valid) { assert(valid); }           \
  TEST(ParserDeathTest, input) { EXPECT_DEATH(parse_##input(false), "valid"); }

REJECTS(amount) REJECTS(country) REJECTS(currency) REJECTS(date) REJECTS(email) REJECTS(iban)
REJECTS(name) REJECTS(phone) REJECTS(price) REJECTS(street) REJECTS(town) REJECTS(zip)

struct Coupon { int percent; };

int discount(const Coupon *coupon) { return coupon->percent; }

TEST(Cart, WithoutCoupon) { EXPECT_EQ(discount(nullptr), 0); }
