using System.Diagnostics;
using System.Globalization;
using System.Runtime.CompilerServices;
using System.Text;

namespace Milena.Support;

/// <summary>
/// A process that runs beside the test, with all that it prints. Its input stays open. Disposing kills it and its
/// children.
/// </summary>
public sealed class RunningProgram : IDisposable
{
    private readonly object _outputLock = new();
    private readonly StringBuilder _output = new();
    private readonly StringBuilder _error = new();
    private readonly Process _process;
    private int _openPipes = 2;

    public RunningProgram(params string[] command)
        : this(new ProcessStartInfo(command[0], command[1..]))
    {
    }

    /// <param name="onErrorLine">Takes each line of its standard error.</param>
    public RunningProgram(ProcessStartInfo start, Action<string>? onErrorLine = null)
    {
        start.RedirectStandardInput = start.RedirectStandardOutput = start.RedirectStandardError = true;
        _process = Process.Start(start)!;
        _process.OutputDataReceived += (_, line) => AppendLine(line.Data, _output, onLine: null);
        _process.ErrorDataReceived += (_, line) => AppendLine(line.Data, _error, onErrorLine);
        _process.BeginOutputReadLine();
        _process.BeginErrorReadLine();
    }

    /// <summary>How long each wait may take.</summary>
    public TimeSpan Timeout { get; init; } = Wait.Timeout;

    public int Id => _process.Id;

    public bool HasExited => _process.HasExited;

    /// <summary>The lines of its standard output so far.</summary>
    public string Output => TextOf(_output);

    /// <summary>The lines of its standard error so far.</summary>
    public string Error => TextOf(_error);

    /// <summary>Its standard output, followed by its standard error.</summary>
    public string Text => Output + Error;

    /// <summary>Waits until it has printed this, on either pipe.</summary>
    /// <exception cref="InvalidOperationException">It has ended without.</exception>
    public void AwaitOutput(string text) =>
        AwaitOutput(() => Text.Contains(text, StringComparison.Ordinal), $"'{text}'");

    /// <summary>Checks a condition on what it has printed, now and after each line, until it holds.</summary>
    /// <exception cref="InvalidOperationException">It has ended before.</exception>
    public void AwaitOutput(Func<bool> isPrinted, [CallerArgumentExpression(nameof(isPrinted))] string? expected = null)
    {
        var began = Stopwatch.StartNew();
        lock (_outputLock)
        {
            while (!isPrinted())
            {
                if (_openPipes == 0)
                {
                    throw new InvalidOperationException(
                        $"{_process.StartInfo.FileName} has ended without {expected}: {Text}");
                }

                var left = Timeout - began.Elapsed;
                if (left <= TimeSpan.Zero || !Monitor.Wait(_outputLock, left))
                {
                    throw new TimeoutException(
                        $"Not within {Timeout}: {_process.StartInfo.FileName} prints {expected}; it printed: {Text}");
                }
            }
        }
    }

    /// <param name="name">Such as <c>TERM</c>.</param>
    public void Signal(string name) =>
        ExternalProgram.Run("kill", $"-{name}", Id.ToString(CultureInfo.InvariantCulture));

    /// <summary>As <c>kill -9</c>; waits for the end.</summary>
    public void Kill()
    {
        _process.Kill();
        _process.WaitForExit();
    }

    /// <summary>As SIGTERM; waits for the end.</summary>
    /// <returns>Its exit code.</returns>
    public int Stop()
    {
        Signal("TERM");
        return WaitForExit();
    }

    /// <summary>Waits for its end, and for the rest of what it has printed.</summary>
    /// <returns>Its exit code.</returns>
    public int WaitForExit() =>
        TryWaitForExit(Timeout)
        ?? throw new TimeoutException($"{_process.StartInfo.FileName} still runs after {Timeout}: {Text}");

    /// <returns>Its exit code; null if it still runs after that time.</returns>
    public int? TryWaitForExit(TimeSpan time)
    {
        if (!_process.WaitForExit(time))
        {
            return null;
        }

        // Only the wait without a time limit includes the pipes.
        _process.WaitForExit();
        return _process.ExitCode;
    }

    public void Dispose()
    {
        if (!_process.HasExited)
        {
            _process.Kill(entireProcessTree: true);
            _process.WaitForExit();
        }

        _process.Dispose();
    }

    private string TextOf(StringBuilder lines)
    {
        lock (_outputLock)
        {
            return lines.ToString();
        }
    }

    /// <param name="line">Null at the end of a pipe.</param>
    private void AppendLine(string? line, StringBuilder lines, Action<string>? onLine)
    {
        lock (_outputLock)
        {
            if (line is null)
            {
                _openPipes--;
            }
            else
            {
                lines.Append(line).Append('\n');
            }

            Monitor.PulseAll(_outputLock);
        }

        if (line is not null)
        {
            onLine?.Invoke(line);
        }
    }
}
