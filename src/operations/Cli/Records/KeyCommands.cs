using System.CommandLine;
using Milena.Client;
using Milena.Model;
using Milena.Operations.Records;
using Milena.Platform;
using Milena.Platform.Text;
using Milena.Schemas;

namespace Milena.Cli.Records;

/// <summary><c>milena key</c>: reads and appends the records of one key, in a topic with a key index.</summary>
internal static class KeyCommands
{
    private const int PageRecords = 1000;

    public static Command Create() => new("key") { CreateReadCommand(), CreateVersionCommand(), CreateAppendCommand() };

    private static ClusterCommand CreateReadCommand()
    {
        var key = new KeyOptions();
        var from = new Option<long?>("--from")
        {
            HelpName = "VERSION",
            Description = "begin at this version  (default: the first)",
        };
        var latest = new Option<bool>("--latest") { Description = "only the last record, which may be a tombstone" };
        var max = new Option<int?>("--max", "-n") { HelpName = "N", Description = "end after N records" };
        var valueFormat = RecordOptions.Format("--value-format", "what values are", ConsumeCommand.Formats);
        var valuesOnly = new Option<bool>("--values-only")
        {
            Description = "write each value as it is, and nothing else",
        };
        return new ClusterCommand("read", "read the committed records of a key", async session =>
        {
            if (session.Get(latest) && session.Has(from))
            {
                throw new CommandException("--latest and --from do not go together.");
            }

            if (session.Get(from) < 0 || session.Get(max) < 1)
            {
                throw new CommandException("--from is a number from 0 on, and --max one from 1 on.");
            }

            using var schemas = RecordOptions.ConnectToRegistry(session, key.Registry);
            var keys = new TopicReader(session.Client, schemas).Keys;
            var keyBytes = await key.EncodeKeyAsync(session, schemas).ConfigureAwait(false);
            var keyFormat = session.Get(key.Format);
            var keyHasSchema = keyFormat is ProduceCommand.SchemaFormatName or ProduceCommand.ShownFormatName;
            var query = new RecordQuery(session.Get(key.Topic))
            {
                KeyFormat = keyHasSchema ? PartFormat.Automatic : RecordOptions.ParseFormat(keyFormat),
                ValueFormat = RecordOptions.ParseFormat(session.Get(valueFormat)),
            };
            using var output = new RecordOutput(
                session.Terminal,
                session.Output.IsJson,
                session.Get(valuesOnly),
                keepsBytes: !session.Has(valueFormat));
            var recordsLeft = session.Get(max) ?? long.MaxValue;
            var firstVersion = session.Get(from) ?? 0;
            long? nextVersion = session.Get(latest) ? null : firstVersion;
            var lastVersion = long.MaxValue;
            do
            {
                var page = await keys.ReadAsync(
                    query with { MaxRecords = (int)Math.Min(recordsLeft, PageRecords) },
                    keyBytes,
                    nextVersion,
                    session.Stopped)
                    .ConfigureAwait(false);
                // Stop at the key's version as of the first page, so that concurrent appends cannot prolong the read.
                lastVersion = Math.Min(lastVersion, page.Version);
                foreach (var record in page.Records.Where(record => record.Offset <= lastVersion))
                {
                    output.Write(record);
                }

                recordsLeft -= page.Records.Count;
                nextVersion = page.NextVersion;
            }
            while (nextVersion is not null && nextVersion <= lastVersion && recordsLeft > 0);
        }, "A record's version is its offset.")
        { key.Topic, key.Key, from, latest, max, key.Format, valueFormat, valuesOnly, key.Registry };
    }

    private static ClusterCommand CreateVersionCommand()
    {
        var key = new KeyOptions();
        var withLog = CreateWithLogOption();
        return new ClusterCommand("version", "print the version of a key", async session =>
        {
            using var schemas = RecordOptions.ConnectToRegistry(session, key.Registry);
            var keyBytes = await key.EncodeKeyAsync(session, schemas).ConfigureAwait(false);
            var tag = await new TopicReader(session.Client, schemas).Keys
                .ReadTagAsync(session.Get(key.Topic), keyBytes, session.Stopped)
                .ConfigureAwait(false);
            var version = GetShownVersion(tag, session.Get(withLog));
            session.Output.WriteResult(FormattableString.Invariant($"{version}"), ("version", version));
        }, "A key without records has a version too, which an append can expect.")
        { key.Topic, key.Key, withLog, key.Format, key.Registry };
    }

    private static ClusterCommand CreateAppendCommand()
    {
        var key = new KeyOptions();
        var expect = new Option<string>("--expect")
        {
            HelpName = "VERSION",
            Description = "the version that the key must have; none for a key without records; or any",
            Required = true,
        };
        var values = new Option<string[]>("--value")
        {
            HelpName = "TEXT",
            Description = "a record with this value; may be repeated  (default: one for each line of the standard input)",
        };
        var file = new Option<string?>("--file")
        {
            HelpName = "FILE",
            Description = "one record for each line of this file",
        };
        var charset = RecordLines.CreateCharsetOption();
        var delete = new Option<bool>("--delete")
        {
            Description = "one record without a value, which deletes the key from a compacted topic",
        };
        var headers = ProduceCommand.CreateHeaderOption();
        var id = new Option<string?>("--id")
        {
            HelpName = "TEXT",
            Description = "a repeated append with the same id appends nothing; it fails if its values differ",
        };
        var valueFormat = RecordOptions.Format(
            "--value-format", "what values are, as for produce", ProduceCommand.Formats);
        var withLog = CreateWithLogOption();
        return new ClusterCommand(
            "append", "append records to a key, all or none, if it has the expected version", async session =>
            {
                if (new Option[] { values, file, delete }.Count(session.Has) > 1)
                {
                    throw new CommandException("Give only one of --value, --file and --delete.");
                }

                var expected = ParseUserInput("--expect", () => KeyAccess.ParseExpectedTag(session.Get(expect)!));
                if (session.Get(id) is "")
                {
                    throw new CommandException("--id is empty.");
                }

                var appendId = session.Get(id);
                var recordHeaders = session.Get(headers)!.Select(ProduceCommand.ParseHeader).ToList();
                var topic = session.Get(key.Topic);
                using var schemas = RecordOptions.ConnectToRegistry(session, key.Registry);
                var keyBytes = await key.EncodeKeyAsync(session, schemas).ConfigureAwait(false);
                // With --delete, the only record is a tombstone.
                List<KeyRecord<byte[]>> records = [new(null, recordHeaders)];
                if (!session.Get(delete))
                {
                    var format = session.Get(valueFormat);
                    var encode = await ProduceCommand.CreateEncoderAsync(
                        new RecordWriter(session.Client, schemas), topic, isKey: false, format, session.Stopped)
                        .ConfigureAwait(false);
                    IEnumerable<byte[]> encoded;
                    if (session.Has(values))
                    {
                        encoded = session.Get(values)!.Select(value => ParseUserInput("--value", () => encode(value)));
                    }
                    else
                    {
                        using var input =
                            new RecordLines(session.Get(file), session.Get(charset), session.Terminal, session.Stopped);
                        encoded = ReadAndEncodeLines(session, input, encode, ProduceCommand.SkipsBlankLines(format));
                    }

                    records = [.. encoded.Select(value => new KeyRecord<byte[]>(value, recordHeaders))];
                }

                try
                {
                    var tag = await new TopicReader(session.Client, schemas).Keys
                        .AppendTaggedAsync(topic, keyBytes, expected, records, appendId, session.Stopped)
                        .ConfigureAwait(false);
                    var version = GetShownVersion(tag, session.Get(withLog));
                    session.Output.WriteResult(
                        $"Appended. The new version is {version}.", ("conflict", false), ("version", version));
                }
                catch (VersionConflictException e) when (session.Output.IsJson)
                {
                    session.Output.WriteResult(e.Message, ("conflict", true), ("version", e.ActualVersion));
                    throw;
                }
            }, "With another version, nothing is appended, the error names the actual version, and the exit code is 1.")
        {
            key.Topic, key.Key, expect, values, file, charset, delete, headers, id, withLog, key.Format, valueFormat,
            key.Registry,
        };
    }

    private static Option<bool> CreateWithLogOption() => new("--with-log")
    {
        Description = "print the version with its log, so that --expect notices a restored or recreated topic",
    };

    /// <summary>Without the option, the version is a number, with which scripts may calculate.</summary>
    private static object GetShownVersion(KeyTag tag, bool withLog) => withLog ? tag.ToString() : tag.Version;

    /// <summary>
    /// Buffers all lines for one atomic append, and fails as soon as they exceed the limits of an append.
    /// </summary>
    private static List<byte[]> ReadAndEncodeLines(
        Session session, RecordLines input, Func<string, byte[]> encode, bool skipsBlank)
    {
        var maxBytes = session.Settings.Producer.MaxRequestBytes;
        var values = new List<byte[]>();
        var line = 0;
        var bytes = 0L;
        try
        {
            foreach (var text in input.Read())
            {
                line++;
                if (!skipsBlank || !string.IsNullOrWhiteSpace(text))
                {
                    values.Add(ParseUserInput($"Line {line}", () => encode(text!)));
                    bytes += values[^1].Length;
                }

                if (values.Count > KeyIndexes.MaxRecordsPerAppend || bytes > maxBytes)
                {
                    throw new CommandException(
                        $"Line {line}: An append has at most {KeyIndexes.MaxRecordsPerAppend} records and {maxBytes} bytes (max.request.size).",
                        ExitCodes.Failure);
                }
            }
        }
        catch (EncodingException e)
        {
            throw new CommandException($"Line {e.Line}: {input.Explain(e)}");
        }

        if (values.Count <= 0)
        {
            throw new CommandException("There is no record to append.");
        }

        return values;
    }

    /// <param name="inputName">Names the input in the error message, such as "--value" or "Line 3".</param>
    private static T ParseUserInput<T>(string inputName, Func<T> parse)
    {
        try
        {
            return parse();
        }
        catch (FormatException e)
        {
            throw new CommandException($"{inputName}: {e.Message}");
        }
    }

    /// <summary>The arguments and options that name a key.</summary>
    private sealed class KeyOptions
    {
        public Argument<string> Topic { get; } = Options.Topic();

        public Argument<string> Key { get; } = new("KEY")
        {
            Description = "write -- before a key that begins with a hyphen",
        };

        public Option<string?> Format { get; } = RecordOptions.Format(
            "--key-format", "what the key is, as for produce", ProduceCommand.Formats);

        public Option<string?> Registry { get; } = RecordOptions.Registry();

        public async Task<byte[]> EncodeKeyAsync(Session session, ISchemaRegistry schemas)
        {
            var encode = await ProduceCommand.CreateEncoderAsync(
                new RecordWriter(session.Client, schemas),
                session.Get(Topic),
                isKey: true,
                session.Get(Format),
                session.Stopped)
                .ConfigureAwait(false);
            return ParseUserInput(Key.Name, () => encode(session.Get(Key)));
        }
    }
}
