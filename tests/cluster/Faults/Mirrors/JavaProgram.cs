using System.Collections.Concurrent;
using System.Diagnostics;
using Milena.Compatibility.Tests.Differential;
using Milena.Support;

namespace Milena.Faults.Mirrors;

/// <summary>A program that runs with Kafka's jars. It is killed when it is disposed.</summary>
internal sealed class JavaProgram : IDisposable
{
    private const int KeptErrorLines = 30;

    private readonly Process _process;
    private readonly ConcurrentQueue<string> _errors = [];

    /// <param name="arguments">Options of the JVM, the main class, and its arguments.</param>
    public JavaProgram(params string[] arguments)
    {
        _process = Process.Start(new ProcessStartInfo("java", ["-cp", $"{KafkaProcess.Libraries}/*", .. arguments])
        {
            RedirectStandardInput = true,
            RedirectStandardOutput = true,
            RedirectStandardError = true,
        })!;
        _process.ErrorDataReceived += (_, line) =>
        {
            _errors.Enqueue(line.Data ?? "");
            if (_errors.Count > KeptErrorLines)
            {
                _errors.TryDequeue(out var _);
            }
        };
        _process.BeginErrorReadLine();
    }

    public int Id => _process.Id;

    /// <summary>A command of <c>Clients.java</c>.</summary>
    public static JavaProgram Client(params string[] arguments) =>
        new([.. QuickJava.Options, "-Xmx512M", Path.Combine(AppContext.BaseDirectory, "Clients.java"), .. arguments]);

    /// <summary>What it prints, until it ends.</summary>
    public IEnumerable<string> Lines()
    {
        while (_process.StandardOutput.ReadLine() is { } line)
        {
            yield return line;
        }
    }

    /// <summary>
    /// The words of each line that a command of <c>Clients.java</c> prints as a result. Kafka's log shares the output.
    /// </summary>
    public IEnumerable<string[]> Results() =>
        Lines().Select(line => line.Split(' ')).Where(words => words is ["=", .., "."]).Select(words => words[1..^1]);

    /// <summary>Ends its input, and waits for its end.</summary>
    /// <exception cref="InvalidOperationException">It has failed.</exception>
    public void Finish()
    {
        _process.StandardInput.Close();
        _process.WaitForExit();
        if (_process.ExitCode != 0)
        {
            ThrowIfEnded();
        }
    }

    public void ThrowIfEnded()
    {
        if (_process.HasExited)
        {
            _process.WaitForExit();
            throw new InvalidOperationException(
                $"A Java program has ended with {_process.ExitCode}: {string.Join('\n', _errors)}");
        }
    }

    public void Kill()
    {
        _process.Kill();
        _process.WaitForExit();
    }

    public void Dispose()
    {
        Kill();
        _process.Dispose();
    }
}
