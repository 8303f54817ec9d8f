using System.CommandLine;
using System.Text;
using Milena.Client;
using Milena.Operations.Records;
using Milena.Schemas;

namespace Milena.Cli.Records;

/// <summary><c>milena produce</c>: writes records that are typed or read from a file.</summary>
internal static class ProduceCommand
{
    private const string BySchema = "schema";
    private const string AsShown = "shown";

    /// <summary>Marks bytes that are not valid text. U+FFFF is a noncharacter in Unicode.</summary>
    private const char NoText = '\uFFFF';

    private static readonly string[] Formats = ["text", "json", "integer", "decimal", "hex", "base64", BySchema, AsShown];

    public static Command Create()
    {
        var topic = Options.Topic();
        var value = new Option<string?>("--value")
        {
            HelpName = "TEXT",
            Description = "one record with this value  (default: one for each line of the standard input)"
        };
        var file = new Option<string?>("--file") { HelpName = "FILE", Description = "one record for each line of this file" };
        var key = new Option<string?>("--key") { HelpName = "TEXT", Description = "the key of all records" };
        var separator = new Option<string?>("--separator") { HelpName = "TEXT", Description = "what stands between key and value in a line" };
        var delete =
            new Option<bool>("--delete") { Description = "one record with --key and no value, which deletes the key from a compacted topic" };
        var headers = new Option<string[]>("--header")
        {
            HelpName = "NAME=VALUE",
            Description = "a header of all records; may be repeated",
            DefaultValueFactory = _ => []
        };
        var partition = new Option<int?>("--partition") { HelpName = "N", Description = "where the records go  (default: where their keys belong)" };
        var keyFormat = RecordOptions.Format("--key-format", "what keys are", Formats);
        var valueFormat = RecordOptions.Format(
            "--value-format",
            $"what values are; {BySchema} is JSON that becomes data of the newest schema of the topic, in Avro's or Protobuf's own JSON; "
                + $"{AsShown} is the same in the form that consume writes, with dates, decimals and Base64",
            Formats);
        var registry = RecordOptions.Registry();
        return new ClusterCommand("produce", "write records to a topic", async session =>
        {
            if (session.Get(delete) && (session.Get(key) is null || session.Has(value) || session.Has(file)))
            {
                throw new CommandException("--delete needs --key, and goes with neither --value nor --file.");
            }

            if (session.Has(value) && session.Has(file))
            {
                throw new CommandException("--value and --file do not go together.");
            }

            using var schemas = RecordOptions.Connect(session, registry);
            var writer = new RecordWriter(session.Client, schemas);
            var name = session.Get(topic);
            // Fail now if the topic is missing. A producer would wait for it to be created.
            await session.Admin.DescribeTopicAsync(name, cancellation: session.Stopped).ConfigureAwait(false);
            var keys = await PartAsync(writer, name, isKey: true, session.Get(keyFormat), session.Stopped).ConfigureAwait(false);
            var values = await PartAsync(writer, name, isKey: false, session.Get(valueFormat), session.Stopped).ConfigureAwait(false);
            var shared = session.Get(headers)!.Select(HeaderOf).ToList();
            var (sent, line) = (new SentRecords(), 0L);
            FormatException? mistake = null;
            try
            {
                foreach (var text in session.Get(delete) ? [null] : session.Get(value) is { } one ? [one] : LinesOf(session, session.Get(file)))
                {
                    line++;
                    if (!session.Has(value) && text?.Contains(NoText, StringComparison.Ordinal) == true)
                    {
                        throw new FormatException(
                            "It has bytes that are no text. Write them as hex or base64, and name that with --value-format or --key-format.");
                    }

                    var (ownKey, content) = Split(text, session.Get(separator));
                    var (keyBytes, valueBytes) =
                        ((ownKey ?? session.Get(key)) is { } given ? keys(given) : null, content is null ? null : values(content));
                    await sent.AddAsync(line, writer.SendAsync(name, keyBytes, valueBytes, shared, session.Get(partition), session.Stopped))
                        .ConfigureAwait(false);
                    if (sent.Refused is not null)
                    {
                        break;
                    }
                }
            }
            catch (FormatException e)
            {
                mistake = e;
            }

            await sent.SettleAsync().ConfigureAwait(false);
            var isOne = session.Get(delete) || session.Has(value);
            if (sent.Refused is var (refusedLine, reason))
            {
                var behind = sent.Written > sent.WrittenBefore ? $" {Count(sent.Written - sent.WrittenBefore, "behind")}" : "";
                throw new CommandException(
                    isOne ? ErrorText.Of(reason) : $"Line {refusedLine}: {ErrorText.Of(reason)} {Count(sent.WrittenBefore, "before")}{behind}",
                    ExitCodes.Failure);
            }

            if (mistake is not null)
            {
                throw new CommandException(isOne ? mistake.Message : $"Line {line}: {mistake.Message} {Count(sent.Written, "before")}");
            }

            session.Output.Done($"Wrote {ErrorText.Count(sent.Written, "record")} to '{name}'.", ("topic", name), ("records", sent.Written));
        }) { topic, value, file, key, separator, delete, headers, partition, keyFormat, valueFormat, registry };
    }

    /// <summary>Says how many records were written before or after a line that failed.</summary>
    private static string Count(long written, string where) =>
        written == 0 ? "Nothing was written." : $"{ErrorText.Count(written, "record")} {where} it {(written == 1 ? "was" : "were")} written.";

    private static async Task<Func<string, byte[]>> PartAsync(
        RecordWriter writer, string topic, bool isKey, string? format, CancellationToken cancellation)
    {
        if (format is not (BySchema or AsShown))
        {
            return text => RecordWriter.Encode(text, RecordOptions.Read(format));
        }

        try
        {
            var schema = await writer.FindSchemaAsync(topic, isKey, cancellation).ConfigureAwait(false)
                ?? throw new CommandException(
                    $"No schema is registered for the {(isKey ? "keys" : "values")} of '{topic}', under '{topic}-{(isKey ? "key" : "value")}'.",
                    ExitCodes.Failure);
            return text => RecordWriter.Encode(text, RecordWriter.FormatOf(schema), schema, isShown: format == AsShown);
        }
        catch (RegistryException e)
        {
            throw new CommandException(e.Message, ExitCodes.Unreachable);
        }
    }

    private static IEnumerable<string?> LinesOf(Session session, string? file)
    {
        if (file is null)
        {
            if (session.Terminal.ReadLine is not null)
            {
                session.Terminal.Errors.WriteLine("Type a value and Enter for each record, and Ctrl+D at the end.");
            }

            return ReadAll(Console.IsInputRedirected ? new StreamReader(Console.OpenStandardInput(), Marking(Console.InputEncoding)) : Console.In);
        }

        return File.Exists(file) ? File.ReadLines(file, Marking(Encoding.UTF8)) : throw new CommandException($"There is no file {file}.");
    }

    /// <summary>
    /// Decodes invalid bytes as <see cref="NoText"/>, so that they are refused. The usual replacement would silently write different bytes.
    /// </summary>
    private static Encoding Marking(Encoding encoding) =>
        Encoding.GetEncoding(encoding.CodePage, EncoderFallback.ReplacementFallback, new DecoderReplacementFallback(NoText.ToString()));

    private static IEnumerable<string> ReadAll(TextReader reader)
    {
        while (reader.ReadLine() is { } line)
        {
            yield return line;
        }
    }

    /// <summary>Parses a header. A record may have several headers of the same name.</summary>
    private static KeyValuePair<string, byte[]?> HeaderOf(string text) => text.IndexOf('=') is var equals and > 0
        ? new(text[..equals], Encoding.UTF8.GetBytes(text[(equals + 1)..]))
        : throw new CommandException($"NAME=VALUE is expected, such as source=import, not '{text}'.");

    /// <returns>The key and the value in the line.</returns>
    /// <exception cref="FormatException">The line has no separator.</exception>
    private static (string? Key, string? Value) Split(string? line, string? separator)
    {
        if (line is null || string.IsNullOrEmpty(separator))
        {
            return (null, line);
        }

        var at = line.IndexOf(separator, StringComparison.Ordinal);
        return at >= 0
            ? (line[..at], line[(at + separator.Length)..])
            : throw new FormatException($"There is no '{separator}' between key and value.");
    }
}
