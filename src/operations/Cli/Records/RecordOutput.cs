using Milena.Operations.Records;

namespace Milena.Cli.Records;

/// <summary>Prints records as they are read, and warns about those that cannot be decoded.</summary>
/// <param name="keepsBytes">Whether binary values go to files and pipes as their original bytes.</param>
internal sealed class RecordOutput(Terminal terminal, bool isJson, bool valuesOnly, bool keepsBytes) : IDisposable
{
    /// <summary>Limits the warnings, because a topic may use many schemas that are all missing.</summary>
    private const int MaxWarnings = 5;

    private readonly HashSet<string> _warnings = [];
    private Stream? _bytes;

    /// <summary>How many batches were reported as damaged instead of being printed.</summary>
    public int DamagedBatches { get; private set; }

    public void Write(ShownRecord record)
    {
        if (record.Damage is { } damage)
        {
            DamagedBatches++;
            terminal.Errors.WriteLine($"{CommandTree.Program}: {SafeText.Line(damage)}");
            return;
        }

        Warn(record.Key);
        Warn(record.Value);
        if (isJson)
        {
            terminal.Output.WriteLine(RecordExport.JsonLine(record));
        }
        else if (!valuesOnly)
        {
            terminal.Output.WriteLine(RecordOptions.Line(record));
        }
        else if (terminal.OpenBytes is not { } open)
        {
            terminal.Output.WriteLine(SafeText.Lines(record.Value?.Text ?? ""));
        }
        else if (keepsBytes && record.Value is { Format: PartFormat.Hex, Text: var hex })
        {
            terminal.Output.Flush();
            _bytes ??= open();
            _bytes.Write([.. Convert.FromHexString(hex), (byte)'\n']);
            _bytes.Flush();
        }
        else
        {
            terminal.Output.WriteLine(record.Value?.Text);
        }
    }

    public void Dispose() => _bytes?.Dispose();

    private void Warn(ShownPart? part)
    {
        if (part is not { SchemaId: not null, Problem: { } problem } || _warnings.Count >= MaxWarnings)
        {
            return;
        }

        if (_warnings.Add(problem))
        {
            var hint = part.LacksSchema ? " --registry names a schema registry." : "";
            terminal.Errors.WriteLine($"{CommandTree.Program}: {SafeText.Line(problem.TrimEnd('.'))}. Its bytes are shown instead.{hint}");
        }
    }
}
