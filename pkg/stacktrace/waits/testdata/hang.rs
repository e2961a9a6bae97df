// A program with two threads that wait for each other.
use std::sync::{Arc, Barrier, Mutex};
use std::{process, thread};

#[inline(never)]
fn transfer(from: &Mutex<i32>, to: &Mutex<i32>, both: &Barrier) {
    let mut account = from.lock().unwrap();
    both.wait();
    *account += *to.lock().unwrap();
}

fn main() {
    let shared = Arc::new((Mutex::new(1), Mutex::new(2), Barrier::new(3)));
    let (first, second) = (shared.clone(), shared.clone());
    thread::spawn(move || transfer(&first.0, &first.1, &first.2));
    thread::spawn(move || transfer(&second.1, &second.0, &second.2));
    shared.2.wait();
    process::Command::new("testdata/abort.sh").status().unwrap();
    loop {
        thread::park();
    }
}
