using Milena.Operations.Records;

namespace Milena.Cli.Records;

/// <summary>Prints records as they are read, and warns about those that cannot be decoded.</summary>
/// <param name="keepsBytes">Whether binary values go to files and pipes as their original bytes.</param>
internal sealed class RecordOutput(Terminal terminal, bool isJson, bool valuesOnly, bool keepsBytes) : IDisposable
{
    /// <summary>Limits the warnings, because a topic may use many schemas that are all missing.</summary>
    private const int MaxWarnings = 5;

    private readonly HashSet<string> _warnings = [];
    private Stream? _binaryOutput;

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

        WarnIfUndecoded(record.Key);
        WarnIfUndecoded(record.Value);
        if (isJson)
        {
            terminal.Output.WriteLine(RecordExport.JsonLine(record));
        }
        else if (!valuesOnly)
        {
            terminal.Output.WriteLine(RecordOptions.FormatLine(record));
        }
        else if (terminal.OpenBytes is not { } open)
        {
            terminal.Output.WriteLine(SafeText.Lines(record.Value?.Text ?? ""));
        }
        else if (keepsBytes && record.Value is { Format: PartFormat.Hex, Text: var hex })
        {
            terminal.Output.Flush();
            _binaryOutput ??= open();
            _binaryOutput.Write([.. Convert.FromHexString(hex), (byte)'\n']);
            _binaryOutput.Flush();
        }
        else
        {
            terminal.Output.WriteLine(record.Value?.Text);
        }
    }

    public void Dispose() => _binaryOutput?.Dispose();

    private void WarnIfUndecoded(ShownPart? part)
    {
        if (part is not { SchemaId: not null, Problem: { } problem } || _warnings.Count >= MaxWarnings)
        {
            return;
        }

        if (_warnings.Add(problem))
        {
            var hint = part.LacksSchema ? " --registry names a schema registry." : "";
            terminal.Errors.WriteLine(
                $"{CommandTree.Program}: {SafeText.Line(problem.TrimEnd('.'))}. Its bytes are shown instead.{hint}");
        }
    }
}
