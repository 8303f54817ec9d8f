using System.Diagnostics;
using System.Globalization;
using Milena.Testing;

namespace Milena.Streams.Integration.Tests;

/// <summary>Instances of an application in processes of their own: <c>bench-streams run</c>.</summary>
internal static class BenchStreams
{
    /// <summary>The program's session timeout. A test can advance the broker's clock past it.</summary>
    public static readonly TimeSpan SessionTimeout = TimeSpan.FromSeconds(6);

    public static string Program { get; } =
        Path.Combine(AppContext.BaseDirectory, OperatingSystem.IsWindows() ? "bench-streams.exe" : "bench-streams");

    /// <param name="arguments">The application's id, the topology, and options.</param>
    public static Process Start(MilenaTestBroker broker, params string[] arguments) =>
        Process.Start(new ProcessStartInfo(Program, ["run", broker.BootstrapServers, .. arguments])
        {
            RedirectStandardOutput = true,
        })!;

    public static void Signal(Process process, string signal)
    {
        using var kill = Process.Start("kill", [signal, process.Id.ToString(CultureInfo.InvariantCulture)]);
        kill.WaitForExit();
    }
}
