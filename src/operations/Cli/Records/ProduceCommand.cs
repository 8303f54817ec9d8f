using System.CommandLine;
using System.Text;
using System.Text.Json;
using Milena.Client;
using Milena.Operations.Records;
using Milena.Platform.Text;
using Milena.Schemas;

namespace Milena.Cli.Records;

/// <summary><c>milena produce</c>: writes records that are typed or read from a file.</summary>
internal static class ProduceCommand
{
    public const string SchemaFormatName = "schema";
    public const string ShownFormatName = "shown";

    public static readonly string[] Formats =
        ["text", "json", "integer", "decimal", "hex", "base64", SchemaFormatName, ShownFormatName];

    public static Command Create()
    {
        var topic = Options.Topic();
        var value = new Option<string?>("--value")
        {
            HelpName = "TEXT",
            Description = "one record with this value  (default: one for each line of the standard input)"
        };
        var file = new Option<string?>("--file")
        {
            HelpName = "FILE",
            Description = "one record for each line of this file",
        };
        var charset = RecordLines.CreateCharsetOption();
        var key = new Option<string?>("--key") { HelpName = "TEXT", Description = "the key of all records" };
        var separator = new Option<string?>("--separator")
        {
            HelpName = "TEXT",
            Description = "what stands between key and value in a line",
        };
        var delete =
            new Option<bool>("--delete")
            {
                Description = "a record with --key and no value in each partition that has the key, which deletes it",
            };
        var headers = CreateHeaderOption();
        var partition = new Option<int?>("--partition")
        {
            HelpName = "N",
            Description = "where the records go  (default: where their keys belong)",
        };
        var keyFormat = RecordOptions.Format("--key-format", "what keys are", Formats);
        var valueFormat = RecordOptions.Format(
            "--value-format",
            $"what values are; {SchemaFormatName} is JSON that becomes data of the newest schema of the topic, in Avro's or Protobuf's own JSON; "
                + $"{ShownFormatName} is the same in the form that consume writes, with dates, decimals and Base64",
            Formats);
        var registry = RecordOptions.Registry();
        return new ClusterCommand("produce", "write records to a topic", async session =>
        {
            var hasValues = session.Has(value) || session.Has(file);
            var canDelete = session.Get(key) is not null && !hasValues;
            if (session.Get(delete) && !canDelete)
            {
                throw new CommandException("--delete needs --key, and goes with neither --value nor --file.");
            }

            if (session.Has(value) && session.Has(file))
            {
                throw new CommandException("--value and --file do not go together.");
            }

            using var schemas = RecordOptions.ConnectToRegistry(session, registry);
            var writer = new RecordWriter(session.Client, schemas);
            var name = session.Get(topic);
            // Fail now if the topic is missing. A producer would wait for it to be created.
            await session.Admin.DescribeTopicAsync(name, cancellation: session.Stopped).ConfigureAwait(false);
            var encodeKey = await CreateEncoderAsync(writer, name, isKey: true, session.Get(keyFormat), session.Stopped)
                .ConfigureAwait(false);
            var encodeValue = await CreateEncoderAsync(
                writer, name, isKey: false, session.Get(valueFormat), session.Stopped).ConfigureAwait(false);
            var recordHeaders = session.Get(headers)!.Select(ParseHeader).ToList();
            if (session.Get(delete) && session.Get(partition) is null)
            {
                var tombstones = await writer.DeleteKeyAsync(
                    name, EncodeOption(encodeKey, session.Get(key)!), recordHeaders, session.Stopped)
                    .ConfigureAwait(false);
                WriteResult(session, name, tombstones.Count);
                return;
            }

            var isSingleRecord = session.Get(delete) || session.Has(value);
            using var input = isSingleRecord
                ? null
                : new RecordLines(session.Get(file), session.Get(charset), session.Terminal, session.Stopped);
            var sent = new SentRecords();
            var line = 0L;
            string? inputError = null;

            IEnumerable<(byte[]? Key, byte[]? Value)> EncodeRecords()
            {
                line = 1;
                var singleValue = session.Get(delete) ? null : session.Get(value);
                foreach (var text in input?.Read() ?? [singleValue])
                {
                    if (isSingleRecord || !IsSkippedLine(text, session.Get(separator), session.Get(valueFormat)))
                    {
                        var (keyText, valueText) = SplitKeyAndValue(text, session.Get(separator));
                        keyText ??= session.Get(key);
                        var keyBytes = keyText is null ? null : encodeKey(keyText);
                        var valueBytes = valueText is null ? null : encodeValue(valueText);
                        yield return (keyBytes, valueBytes);
                    }

                    line++;
                }
            }

            async Task SendRecordsAsync()
            {
                foreach (var (keyBytes, valueBytes) in EncodeRecords())
                {
                    await sent.AddAsync(
                        line,
                        writer.SendAsync(
                            name, keyBytes, valueBytes, recordHeaders, session.Get(partition), session.Stopped))
                        .ConfigureAwait(false);
                    if (sent.FirstRejection is not null)
                    {
                        break;
                    }
                }
            }

            try
            {
                // Validate a whole file before sending anything, so that the user can fix an error and run the command
                // again without producing duplicates.
                if (input is { CanReread: true })
                {
                    foreach (var _ in EncodeRecords())
                    {
                        session.Stopped.ThrowIfCancellationRequested();
                    }
                }

                // Nothing can cancel a read of the keyboard or a pipe, so Ctrl+C must not wait for the next line.
                await Task.Run(SendRecordsAsync).WaitAsync(session.Stopped).ConfigureAwait(false);
            }
            catch (EncodingException e)
            {
                inputError = input!.Explain(e);
            }
            catch (FormatException e) when (!isSingleRecord && e.InnerException is JsonException json)
            {
                inputError = $"The text is no JSON: {TextPlace.ReasonOf(json)}";
            }
            catch (FormatException e)
            {
                inputError = e.Message;
            }

            await sent.WaitForAllAsync().ConfigureAwait(false);
            ThrowIfRejected(sent, isSingleRecord);
            if (inputError is not null)
            {
                var message = isSingleRecord
                    ? inputError
                    : $"Line {line}: {inputError} {DescribeWrittenRecords(sent.WrittenCount, "before")}";
                throw new CommandException(message);
            }

            WriteResult(session, name, sent.WrittenCount);
        })
        {
            topic, value, file, charset, key, separator, delete, headers, partition, keyFormat, valueFormat, registry,
        };
    }

    public static Option<string[]> CreateHeaderOption() =>
        new("--header")
        {
            HelpName = "NAME=VALUE",
            Description = "a header of all records; may be repeated",
            DefaultValueFactory = _ => [],
        };

    /// <summary>A blank line is skipped, except in formats where it is a valid empty value.</summary>
    public static bool SkipsBlankLines(string? format) => format is not (null or "text" or "hex" or "base64");

    private static void WriteResult(Session session, string topic, long records) =>
        session.Output.WriteResult(
            $"Wrote {ErrorText.Count(records, "record")} to '{topic}'.", ("topic", topic), ("records", records));

    private static byte[] EncodeOption(Func<string, byte[]> encode, string text)
    {
        try
        {
            return encode(text);
        }
        catch (FormatException e)
        {
            throw new CommandException(e.Message);
        }
    }

    private static bool IsSkippedLine(string? line, string? separator, string? valueFormat)
    {
        if (!string.IsNullOrWhiteSpace(line))
        {
            return false;
        }

        if (string.IsNullOrEmpty(separator))
        {
            return SkipsBlankLines(valueFormat);
        }

        // The separator may be white space itself, such as a tab.
        return !line!.Contains(separator, StringComparison.Ordinal);
    }

    private static void ThrowIfRejected(SentRecords sent, bool isSingleRecord)
    {
        if (sent.FirstRejection is not { } rejected)
        {
            return;
        }

        var reason = ErrorText.Of(rejected.Reason);
        if (isSingleRecord)
        {
            throw new CommandException(reason, ExitCodes.Failure);
        }

        var message = $"Line {rejected.Line}: {reason} {DescribeWrittenRecords(sent.WrittenBeforeRejection, "before")}";
        if (sent.WrittenCount > sent.WrittenBeforeRejection)
        {
            message += $" {DescribeWrittenRecords(sent.WrittenCount - sent.WrittenBeforeRejection, "behind")}";
        }

        throw new CommandException(message, ExitCodes.Failure);
    }

    /// <summary>Says how many records were written before or after a line that failed.</summary>
    private static string DescribeWrittenRecords(long written, string where)
    {
        if (written == 0)
        {
            return "Nothing was written.";
        }

        var verb = written == 1 ? "was" : "were";
        return $"{ErrorText.Count(written, "record")} {where} it {verb} written.";
    }

    public static async Task<Func<string, byte[]>> CreateEncoderAsync(
        RecordWriter writer, string topic, bool isKey, string? format, CancellationToken cancellation)
    {
        if (format is not (SchemaFormatName or ShownFormatName))
        {
            return text => RecordWriter.Encode(text, RecordOptions.ParseFormat(format));
        }

        try
        {
            var schema = await writer.FindSchemaAsync(topic, isKey, cancellation).ConfigureAwait(false);
            if (schema is null)
            {
                var part = isKey ? "key" : "value";
                throw new CommandException(
                    $"No schema is registered for the {part}s of '{topic}', under '{topic}-{part}'.",
                    ExitCodes.Failure);
            }

            return text =>
                RecordWriter.Encode(text, RecordWriter.FormatOf(schema), schema, isShown: format == ShownFormatName);
        }
        catch (RegistryException e)
        {
            throw new CommandException(e.Message, ExitCodes.Unreachable);
        }
    }

    /// <summary>Parses a header. A record may have several headers of the same name.</summary>
    public static KeyValuePair<string, byte[]?> ParseHeader(string text)
    {
        var equals = text.IndexOf('=');
        if (equals <= 0)
        {
            throw new CommandException($"NAME=VALUE is expected, such as source=import, not '{text}'.");
        }

        return new(text[..equals], Encoding.UTF8.GetBytes(text[(equals + 1)..]));
    }

    /// <returns>The key and the value in the line.</returns>
    /// <exception cref="FormatException">The line has no separator.</exception>
    private static (string? Key, string? Value) SplitKeyAndValue(string? line, string? separator)
    {
        if (line is null || string.IsNullOrEmpty(separator))
        {
            return (null, line);
        }

        var separatorIndex = line.IndexOf(separator, StringComparison.Ordinal);
        if (separatorIndex < 0)
        {
            throw new FormatException($"There is no '{separator}' between key and value.");
        }

        return (line[..separatorIndex], line[(separatorIndex + separator.Length)..]);
    }
}
