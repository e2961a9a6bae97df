// Has a message with a line that begins like a call.
class Shop {
    static void Run(string key) => throw new System.FormatException(key + "\n   at https://example.com/?token=MKline (HTTP 401)");

    static void Main() {
        try { Run("MKargument"); } catch (System.Exception e) { throw new System.Exception("MKmessage", e); }
    }
}
