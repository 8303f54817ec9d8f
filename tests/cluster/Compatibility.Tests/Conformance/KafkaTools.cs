using Milena.Support;

namespace Milena.Compatibility.Tests.Conformance;

/// <summary>Kafka's own command-line tools, out of the folder of jars that KAFKA_LIBS names.</summary>
internal static class KafkaTools
{
    /// <summary>The folder; the test is skipped where there is none, or no Java.</summary>
    public static string Libraries()
    {
        var libraries = Environment.GetEnvironmentVariable("KAFKA_LIBS");
        Skip.If(string.IsNullOrEmpty(libraries), "KAFKA_LIBS names no folder of Kafka's jars");
        Clients.Need("java", "apt-get install default-jre-headless");
        return libraries!;
    }

    /// <param name="tool">The tool's class.</param>
    /// <returns>What it printed, having ended well.</returns>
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
