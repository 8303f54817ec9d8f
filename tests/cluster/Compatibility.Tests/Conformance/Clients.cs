using System.Diagnostics;
using Milena.Support;

namespace Milena.Compatibility.Tests.Conformance;

/// <summary>
/// Runs external client programs. If a program is missing, the test is skipped locally and fails in CI.
/// </summary>
internal static class Clients
{
    /// <summary>The value for kcat's metadata timeout <c>-m</c>, in seconds. The default of 5 is too short.</summary>
    public static string KcatTimeout { get; } = $"{(int)Wait.Timeout.TotalSeconds}";

    /// <summary>A bash function that passes <see cref="KcatTimeout"/> to every later kcat call in a script.</summary>
    public static string KcatFunction { get; } = $"kcat() {{ command kcat -m {KcatTimeout} \"$@\"; }}";

    public static void Require(string program, string hint)
    {
        var found = (Environment.GetEnvironmentVariable("PATH") ?? "").Split(Path.PathSeparator)
            .Any(folder => File.Exists(Path.Combine(folder, program)));
        Require(found, $"{program} is missing: {hint}");
    }

    /// <param name="modules">The Python modules that must be importable from Debian's packages.</param>
    public static void RequirePythonModules(string hint, params string[] modules)
    {
        Require("python3", hint);
        var import = ExternalProgram.Run("/usr/bin/python3", "-c", $"import {string.Join(", ", modules)}");
        Require(
            import.ExitCode == 0,
            $"{import.Error.Split('\n', StringSplitOptions.RemoveEmptyEntries).LastOrDefault()}: {hint}");
    }

    public static string Kcat(byte[]? input, params string[] arguments)
    {
        Require("kcat", "apt-get install kcat");
        // Raise the ApiVersions timeout from 10 s, because kcat exits when its only connection times out.
        return Run("kcat", input, ["-m", KcatTimeout, "-X", "api.version.request.timeout.ms=170000", .. arguments]);
    }

    public static string Python(string script, params string[] arguments)
    {
        Require("python3", "apt-get install python3");
        return Run("/usr/bin/python3", null, ["-c", script, .. arguments]);
    }

    /// <summary>Runs a program that has to succeed.</summary>
    /// <returns>Its standard output.</returns>
    public static string Run(string program, byte[]? input, string[] arguments, TimeSpan? timeout = null) =>
        ExternalProgram.Run(new ProcessStartInfo(program, arguments), input, timeout).EnsureSuccess();

    private static void Require(bool found, string reason)
    {
        Assert.True(found || Environment.GetEnvironmentVariable("CI") is null, reason);
        Skip.IfNot(found, reason);
    }
}
