using System.Diagnostics;
using Xunit.Abstractions;

namespace Milena.Faults.Tests.OperatorYear;

/// <summary>The folder of one run, with a log for the operator, the client and each node. Thread-safe.</summary>
internal sealed class Journal(ITestOutputHelper output)
{
    private readonly Stopwatch _clock = Stopwatch.StartNew();
    private readonly Lock _lock = new();

    public string Folder { get; } = Directory.CreateTempSubdirectory("milena-year-").FullName;

    /// <summary>Records what the operator does and sees, also in the test's output.</summary>
    public void WriteNote(string text) => output.WriteLine(AppendLine("operator", text));

    /// <returns>The line with its time.</returns>
    public string AppendLine(string log, string text)
    {
        var line = $"[{_clock.Elapsed.TotalSeconds,5:F1}] {text.TrimEnd()}";
        lock (_lock)
        {
            File.AppendAllLines(Path.Combine(Folder, $"{log}.log"), [line]);
        }

        return line;
    }
}
