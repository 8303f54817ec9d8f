using System.Text.RegularExpressions;
using Milena.Connect.Api;
using Milena.Data.Integration.Tests.RoundTrips.Judges;
using Milena.Data.Integration.Tests.RoundTrips.Ways;
using Milena.Operations.Records;

namespace Milena.Data.Integration.Tests.RoundTrips;

/// <summary>
/// Tests one data type in one format. Every API (<see cref="Way"/>) writes all sample values to one topic, and then
/// every API reads all records back.
/// </summary>
internal sealed partial class Trial(TestNode node, Cell cell)
{
    private readonly Dictionary<string, (Way Writer, object? Row)> _written = [];
    private readonly List<(string Fault, string Writer)> _faults = [];

    /// <returns>A line for each fault.</returns>
    public async Task<IEnumerable<string>> RunAsync(int seed)
    {
        var rows = cell.Rows(seed);
        foreach (var way in node.Ways.Where(way => way.Writes(cell)))
        {
            await WriteAsync(way, rows);
        }

        var records = (await node.ReadAllRecordsAsync(cell, PartFormat.Base64))
            .ConvertAll(record => new Stored(record.Key!.Text, Convert.FromBase64String(record.Value!.Text)));
        Assert.Equal(_written.Keys.Order(), records.Select(record => record.Key).Order());
        Assert.NotEmpty(records);
        foreach (var way in node.Ways.Where(way => way.Reads(cell)))
        {
            await ReadAsync(way, records);
        }

        return _faults.GroupBy(fault => fault.Fault, fault => fault.Writer)
            .Select(group => $"{group.Key} [{string.Join(", ", group.Distinct())}]");
    }

    private async Task WriteAsync(Way way, List<object?> rows)
    {
        var writableRows = rows.Select(
            (row, index) => (Row: row, Sent: new Sent($"{way.Name} #{index}", ConvertToNotation(row, way.Taken))))
            .Where(entry => entry.Sent.Row is not OverflowException && !IsSkipped(way, way, entry.Row)).ToList();
        var sending = new List<Task>();
        foreach (var ((row, sent), result) in writableRows.Zip(
            await way.WriteAsync(cell, writableRows.ConvertAll(entry => entry.Sent))))
        {
            if (result is Rejection or Exception)
            {
                CheckResult(way, row, result, way, isWriting: true);
                continue;
            }

            _written[sent.Key] = (way, row);
            if (result is byte[] bytes)
            {
                sending.Add(node.Client.SendAsync(cell.Topic, sent.Key, bytes).AsTask());
            }
        }

        await Task.WhenAll(sending);
    }

    private async Task ReadAsync(Way way, List<Stored> records)
    {
        var results = await way.ReadAsync(cell, records);
        Assert.Equal(records.Count, results.Length);
        foreach (var (record, got) in records.Zip(results))
        {
            var (writer, row) = _written[record.Key];
            if ((writer is not LooseJson || way.ReadsLooseJson) && !IsSkipped(way, writer, row))
            {
                CheckResult(
                    way, row, writer is LooseJson ? LooseJson.NormalizeNumber(got) : got, writer, isWriting: false);
            }
        }
    }

    private void CheckResult(Way way, object? row, object? actual, Way writer, bool isWriting)
    {
        var expected = ConvertToNotation(row, way.Shown);
        var unsupportedLeaves = cell.Row.LeavesOf(row).FindAll(leaf =>
            cell.CannotRepresent(leaf.Shape, leaf.Value)
                || way.Lacks(cell, leaf.Shape, leaf.Value)
                || (isWriting && leaf.Value is Samples.UnpairedSurrogateText));
        var fault = actual switch
        {
            Unjudged => null,
            Exception e => $"{e.GetType().Name}: {e.Message} {e.StackTrace?.Split('\n').FirstOrDefault(line => line.Contains(":line"))?.Trim()}",
            Rejection error when unsupportedLeaves.Count == 0 => $"refused: {error.Message ?? "the row is left out"}",
            Rejection { Message: { } message }
                when !unsupportedLeaves.Exists(leaf => MentionsValue(message, leaf.Shape, leaf.Value)) =>
                    $"names no value: {message}",
            Rejection => null,
            _ when expected is OverflowException => $"got {ToShortJson(actual)} in place of an error",
            _ => Trees.AreSame(cell.Row, expected, actual)
                ? null
                : $"got {ToShortJson(actual)} in place of {ToShortJson(expected)}",
        };
        if (fault is not null)
        {
            _faults.Add(
                ($"{cell.Format}: {way.Name} {(isWriting ? "writes" : "reads")} {ToShortJson(row)}: {fault}",
                    writer.Name));
        }
    }

    private bool IsSkipped(Way way, Way writer, object? row) =>
        cell.Row.LeavesOf(row).Exists(leaf => way.Passes(cell, writer, leaf.Shape, leaf.Value));

    /// <summary>Whether an error message contains the value, the name of its field, or a description of it.</summary>
    private static bool MentionsValue(string message, Shape leaf, object value) => Field().IsMatch(message)
        || new[] { (value as BigDecimal?)?.Unscaled ?? value, Spelling.InText(leaf, value) }
            .Any(item => message.Contains(Trees.Json(item).Trim('"'), StringComparison.OrdinalIgnoreCase));

    /// <returns>The converted row, or an <see cref="OverflowException"/> if a value cannot be represented.</returns>
    private object? ConvertToNotation(object? row, Func<Cell, Shape, object, object> notation)
    {
        try
        {
            return cell.Row.Map(row, (leaf, value) => notation(cell, leaf, value));
        }
        catch (OverflowException e)
        {
            return e;
        }
    }

    private static string ToShortJson(object? tree)
    {
        var text = Trees.Json(tree);
        return text.Length > 150 ? $"{text[..150]}…" : text;
    }

    [GeneratedRegex(@"\bV\b|half a surrogate pair|infinity cannot be written")]
    private static partial Regex Field();
}
