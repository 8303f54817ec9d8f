using Milena.Support;

namespace Milena.Compatibility.Tests.Conformance;

/// <summary>Runs Kafka's command-line tools from the jars in the <c>KAFKA_LIBS</c> folder.</summary>
internal static class KafkaTools
{
    /// <summary>Returns the folder of the jars. Skips the test if the folder or Java is missing.</summary>
    public static string Libraries()
    {
        var libraries = Environment.GetEnvironmentVariable("KAFKA_LIBS");
        Skip.If(string.IsNullOrEmpty(libraries), "KAFKA_LIBS names no folder of Kafka's jars");
        Clients.Require("java", "apt-get install default-jre-headless");
        return libraries!;
    }

    /// <param name="tool">The tool's Java main class.</param>
    /// <returns>The standard output. The tool must exit successfully.</returns>
    public static string Run(string libraries, string tool, string servers, params string[] arguments) =>
        Clients.Run("java", null, Command(libraries, tool, servers, arguments));

    public static int RunForExitCode(string libraries, string tool, string servers, params string[] arguments) =>
        ExternalProgram.Run("java", Command(libraries, tool, servers, arguments)).ExitCode;

    private static string[] Command(string libraries, string tool, string servers, string[] arguments) =>
        [
            .. QuickJava.ClientOptions, "-Xmx256M", "-cp", $"{libraries}/*", tool, "--bootstrap-server", servers,
            .. arguments,
        ];
}
