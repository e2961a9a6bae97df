public class Streams {
    static native int read();

    public static void main(String[] args) {
        System.load(args[0]);
        read();
    }
}
