using System.Collections.Generic;

// Pay fills its heap with the argument "oom", and otherwise follows a null reference.
static class Pay {
    static readonly List<byte[]> receipts = new List<byte[]>();
    static int Charge(string card) => card.Length;

    static void Main(string[] args) {
        while (args[0] == "oom") receipts.Add(new byte[100000]);
        Charge(null);
    }
}
