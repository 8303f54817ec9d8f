namespace Milena.Support;

/// <summary>How tests start Java programs.</summary>
public static class QuickJava
{
    /// <summary>
    /// Most run for seconds: the optimizing compiler, a collector with many threads, the verifier of classes and the
    /// file of counters would cost them more than they bring.
    /// </summary>
    public static IReadOnlyList<string> Options { get; } =
        [
            "-XX:TieredStopAtLevel=1",
            "-XX:+UseSerialGC",
            "-XX:+UnlockDiagnosticVMOptions",
            "-XX:-BytecodeVerificationRemote",
            "-XX:-UsePerfData",
        ];

    /// <summary>
    /// For all of Kafka's programs. Log4j's simple logger starts sooner, and keeps its errors out of the standard
    /// output.
    /// </summary>
    public static IReadOnlyList<string> ClientOptions { get; } =
        [.. Options, "-Dlog4j2.loggerContextFactory=org.apache.logging.log4j.simple.SimpleLoggerContextFactory"];
}
