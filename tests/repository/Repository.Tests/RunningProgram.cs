using System.Collections.Concurrent;
using System.Diagnostics;
using Milena.Compatibility.Tests.Conformance;
using Milena.Support;

namespace Milena.Repository.Tests;

/// <summary>A process with all that it prints. Disposing kills it and its children.</summary>
internal sealed class RunningProgram : IDisposable
{
    private readonly ConcurrentQueue<string?> _lines = new();
    private readonly Process _process;

    public RunningProgram(params string[] command)
    {
        _process = Process.Start(new ProcessStartInfo(command[0], command[1..])
        {
            RedirectStandardInput = true,
            RedirectStandardOutput = true,
            RedirectStandardError = true,
        })!;
        _process.OutputDataReceived += (_, line) => _lines.Enqueue(line.Data);
        _process.ErrorDataReceived += (_, line) => _lines.Enqueue(line.Data);
        _process.BeginOutputReadLine();
        _process.BeginErrorReadLine();
    }

    public int Id => _process.Id;

    /// <summary>The file with the id of a container's first process; null for a program of the machine.</summary>
    public string? PidFile { get; init; }

    public string Output => string.Concat(_lines.OfType<string>().Select(line => $"{line}\n"));

    public void AwaitOutput(string text)
    {
        Wait.Until(() => _process.HasExited || Output.Contains(text, StringComparison.Ordinal), () => $"It has not printed '{text}', but: {Output}");
        if (_process.HasExited)
        {
            var code = WaitForExit();
            Assert.True(Output.Contains(text, StringComparison.Ordinal), $"It ended with {code} and without '{text}': {Output}");
        }
    }

    /// <returns>Its exit code.</returns>
    public int WaitForExit()
    {
        Assert.True(_process.WaitForExit(Wait.Timeout), $"It goes on running: {Output}");
        // Without a time limit the wait includes the rest of its output.
        _process.WaitForExit();
        return _process.ExitCode;
    }

    /// <summary>Stops a container as an engine does, by a signal to its first process.</summary>
    public int Stop()
    {
        Clients.Run("kill", null, ["-TERM", File.ReadAllText(PidFile!).Trim()]);
        return WaitForExit();
    }

    public void Dispose()
    {
        _process.Kill(entireProcessTree: true);
        _process.WaitForExit();
        _process.Dispose();
    }
}
