using System.Diagnostics;
using Milena.Support;

namespace Milena.Compatibility.Tests.Conformance;

/// <summary>
/// Outside clients, as a user runs them. One that is missing skips its test on a laptop and fails it in CI.
/// </summary>
internal static class Clients
{
    /// <summary>For kcat's option <c>-m</c>. By default it gives up when metadata takes 5 s.</summary>
    public static string KcatTimeout { get; } = $"{(int)Wait.Timeout.TotalSeconds}";

    /// <summary>Gives that timeout to each kcat of the lines of bash that follow.</summary>
    public static string KcatFunction { get; } = $"kcat() {{ command kcat -m {KcatTimeout} \"$@\"; }}";

    public static void Need(string program, string hint)
    {
        var found = (Environment.GetEnvironmentVariable("PATH") ?? "").Split(Path.PathSeparator)
            .Any(folder => File.Exists(Path.Combine(folder, program)));
        Need(found, $"{program} is missing: {hint}");
    }

    /// <param name="modules">What a script imports from Debian's packages.</param>
    public static void NeedPythonModules(string hint, params string[] modules)
    {
        Need("python3", hint);
        var import = ExternalProgram.Run("/usr/bin/python3", "-c", $"import {string.Join(", ", modules)}");
        Need(import.ExitCode == 0, $"{import.Error.Split('\n', StringSplitOptions.RemoveEmptyEntries).LastOrDefault()}: {hint}");
    }

    public static string Kcat(byte[]? input, params string[] arguments)
    {
        Need("kcat", "apt-get install kcat");
        // kcat ends when its only connection fails, by default after 10 s without a response to ApiVersions.
        return Run("kcat", input, ["-m", KcatTimeout, "-X", "api.version.request.timeout.ms=170000", .. arguments]);
    }

    public static string Python(string script, params string[] arguments)
    {
        Need("python3", "apt-get install python3");
        return Run("/usr/bin/python3", null, ["-c", script, .. arguments]);
    }

    /// <summary>Runs a program that has to succeed.</summary>
    /// <returns>Its standard output.</returns>
    public static string Run(string program, byte[]? input, string[] arguments, TimeSpan? timeout = null) =>
        ExternalProgram.Run(new ProcessStartInfo(program, arguments), input, timeout).EnsureSuccess();

    private static void Need(bool found, string reason)
    {
        Assert.True(found || Environment.GetEnvironmentVariable("CI") is null, reason);
        Skip.IfNot(found, reason);
    }
}
