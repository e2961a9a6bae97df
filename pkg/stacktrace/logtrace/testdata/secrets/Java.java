// Has secrets in the messages of all errors, and logs at the exit.
public class Java {
    static void run(String key) { throw new IllegalStateException(key + "\n\tat MKline (row 1)\nCaused by: MKline"); }

    public static void main(String[] args) {
        Runtime.getRuntime().addShutdownHook(new Thread(() -> System.err.println("\tat MKafter (row 1)")));
        try {
            run("MKargument");
        } catch (RuntimeException e) {
            e.addSuppressed(new Exception("MKsuppressed"));
            throw new RuntimeException("MKmessage", e);
        }
    }
}
