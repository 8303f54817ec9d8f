using System.CommandLine;
using System.Globalization;
using Milena.Operations.Records;

namespace Milena.Cli.Records;

/// <summary><c>milena log</c>: dumps a partition's log segment files, without contacting a broker.</summary>
internal static class LogCommand
{
    public static Command Create()
    {
        var paths = new Argument<string[]>("FILE")
        {
            Arity = ArgumentArity.OneOrMore,
            Description = "a .log file, or a partition's directory such as data/orders-0"
        };
        var records = new Option<bool>("--records") { Description = "show the records instead of their batches" };
        var registry = RecordOptions.Registry();
        return new ClusterCommand("log", "show what is in the files of a partition", async session =>
        {
            using var schemas = RecordOptions.ConnectToRegistry(session, registry);
            var decoder = new RecordDecoder(schemas);
            var damagedBatches = 0;
            foreach (var file in session.Get(paths).SelectMany(FindLogFiles))
            {
                var (topic, partition) = ParsePartitionDirectory(file);
                await foreach (var batch in ReadBatchesAsync(file).ConfigureAwait(false))
                {
                    if (batch.Problem is not null)
                    {
                        damagedBatches++;
                    }

                    if (!session.Get(records) || batch.Problem is not null)
                    {
                        PrintBatch(session, file, batch);
                        continue;
                    }

                    foreach (var record in await LogFile.DecodeAsync(batch, topic, partition, decoder)
                        .ConfigureAwait(false))
                    {
                        session.Terminal.Output.WriteLine(
                            session.Output.IsJson ? RecordExport.JsonLine(record) : RecordOptions.FormatLine(record));
                    }
                }
            }

            if (damagedBatches > 0)
            {
                throw new CommandException(
                    $"The output lacks the records of damaged batches. Batches skipped: {damagedBatches}.",
                    ExitCodes.Failure);
            }
        }, "It needs no broker. The exit code is 1 where a batch is damaged.") { paths, records, registry };
    }

    private static IEnumerable<string> FindLogFiles(string path)
    {
        if (Directory.Exists(path))
        {
            return Directory.EnumerateFiles(path, "*.log").Order(StringComparer.Ordinal);
        }

        if (!File.Exists(path))
        {
            throw new CommandException($"There is no file or directory {path}.");
        }

        return [path];
    }

    /// <summary>Parses the topic and partition from a directory name such as orders-0.</summary>
    private static (string Topic, int Partition) ParsePartitionDirectory(string file)
    {
        var directory = Path.GetFileName(Path.GetDirectoryName(Path.GetFullPath(file))) ?? "";
        var dash = directory.LastIndexOf('-');
        if (dash > 0
            && int.TryParse(
                directory.AsSpan(dash + 1), NumberStyles.None, CultureInfo.InvariantCulture, out var partition))
        {
            return (directory[..dash], partition);
        }

        return (directory, 0);
    }

    private static async IAsyncEnumerable<LogBatch> ReadBatchesAsync(string file)
    {
        await using var batches = LogFile.ReadAsync(file).GetAsyncEnumerator();
        while (true)
        {
            try
            {
                if (!await batches.MoveNextAsync().ConfigureAwait(false))
                {
                    yield break;
                }
            }
            catch (Exception e) when (e is IOException or UnauthorizedAccessException)
            {
                throw new CommandException($"{file} cannot be read: {e.Message}", ExitCodes.Failure);
            }

            yield return batches.Current;
        }
    }

    private static void PrintBatch(Session session, string file, LogBatch batch)
    {
        var header = batch.Header;
        var kind = header switch
        {
            { IsControl: true } => "marker",
            { IsTransactional: true } => "transactional",
            _ => "records",
        };
        var sizeInBytes = header.BatchLength > 0 ? header.SizeInBytes : 0;
        session.Output.WriteResult(
            FormatBatch(file, batch, kind),
            ("file", file),
            ("position", batch.Position),
            ("firstOffset", header.BaseOffset),
            ("lastOffset", header.LastOffset),
            ("records", header.RecordCount),
            ("kind", kind),
            ("bytes", sizeInBytes),
            ("compression", header.Codec.ToString().ToLowerInvariant()),
            ("leaderEpoch", header.LeaderEpoch),
            ("producerId", NullWithoutProducer(header.ProducerId)),
            ("producerEpoch", NullWithoutProducer(header.ProducerEpoch)),
            ("firstSequence", NullWithoutProducer(header.BaseSequence)),
            ("problem", batch.Problem));

        object? NullWithoutProducer(object value) => header.HasProducerId ? value : null;
    }

    private static string FormatBatch(string file, LogBatch batch, string kind)
    {
        if (batch.Problem is not null)
        {
            return $"{file}, byte {batch.Position}: {batch.Problem}";
        }

        var header = batch.Header;
        var line = string.Create(
            CultureInfo.InvariantCulture,
            $"{header.BaseOffset}-{header.LastOffset}  {header.RecordCount} {kind}  {header.SizeInBytes} B at {batch.Position}  "
                + $"{header.Codec.ToString().ToLowerInvariant()}  epoch {header.LeaderEpoch}");
        if (header.HasProducerId)
        {
            line += $"  producer {header.ProducerId}/{header.ProducerEpoch} from {header.BaseSequence}";
        }

        return line;
    }
}
