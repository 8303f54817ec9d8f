using System.Globalization;

namespace Milena.Sql.Server.Running;

/// <summary>The server's settings that begin with <c>ksql.logging.processing.</c></summary>
/// <param name="Stream">The stream to create over the topic; null for none.</param>
/// <param name="HasRows">Whether log entries include the data of the failed record.</param>
internal sealed record ProcessingLogOptions(
    string Topic, bool CreatesTopic, int Partitions, int Replicas, string? Stream, bool HasRows)
{
    private const string Prefix = "ksql.logging.processing.";

    /// <summary>Whether log entries include the messages of exceptions, which may quote values.</summary>
    public bool HasCauses { get; init; } = true;

    /// <returns>Null if the settings do not enable the processing log.</returns>
    /// <exception cref="FormatException">A value is of the wrong kind.</exception>
    public static ProcessingLogOptions? Of(IReadOnlyDictionary<string, string> settings, string serviceId)
    {
        var topicName = ReadText("topic.name");
        var streamName = ReadText("stream.name") ?? "KSQL_PROCESSING_LOG";
        var options = new ProcessingLogOptions(
            topicName ?? $"{serviceId}ksql_processing_log",
            ReadFlag("topic.auto.create"),
            ReadNumber("topic.partitions"),
            ReadNumber("topic.replication.factor"),
            ReadFlag("stream.auto.create") ? streamName : null,
            ReadFlag("rows.include"));
        // Validate both names strictly, because they are inserted into a CREATE STREAM statement.
        Require("topic.name", topicName is null || IsTopicName(topicName), "the name of a topic");
        Require(
            "stream.name", options.Stream is null || IsStreamName(options.Stream), "letters, digits and underscores");
        var isEnabled = options.CreatesTopic || options.Stream is not null || topicName is not null;
        return isEnabled ? options : null;

        string? ReadText(string name) =>
            settings.GetValueOrDefault(Prefix + name) is { Length: > 0 } text ? text : null;

        bool ReadFlag(string name)
        {
            Require(name, bool.TryParse(ReadText(name) ?? "false", out var isOn), "true or false");
            return isOn;
        }

        int ReadNumber(string name)
        {
            var isNumber = int.TryParse(ReadText(name) ?? "1", CultureInfo.InvariantCulture, out var number);
            Require(name, isNumber && number > 0, "a whole number above 0");
            return number;
        }

        void Require(string name, bool isValid, string expected)
        {
            if (!isValid)
            {
                throw new FormatException($"'{ReadText(name)}' is no value for {Prefix}{name}: it takes {expected}.");
            }
        }
    }

    private static bool IsTopicName(string name) =>
        name.All(c => char.IsAsciiLetterOrDigit(c) || c is '_' or '-' or '.');

    private static bool IsStreamName(string name) => name.All(c => char.IsAsciiLetterOrDigit(c) || c is '_');
}
