using System.Text.Json;

namespace Milena.Connect.Runtime;

/// <summary>
/// The records per second that a task reads: the record <c>rate-task-NAME-INDEX</c> of the status topic.
/// </summary>
/// <remarks>The rate has its own record, so that a late rate update cannot overwrite a newer task status.</remarks>
internal sealed record TaskRate(string Worker, double RecordsPerSecond)
{
    public const string Prefix = "rate-task-";
    public const string JsonPropertyName = "recordsPerSecond";

    public static string FormatKey(JobId task) => $"{Prefix}{task.Connector}-{task.Task}";

    /// <param name="rate">Null deletes the record.</param>
    public static KeyValuePair<string, byte[]?> CreateRecord(JobId task, TaskRate? rate)
    {
        if (rate is null)
        {
            return new(FormatKey(task), null);
        }

        var value = StateJson.Write(json =>
        {
            json.WriteString("worker_id", rate.Worker);
            json.WriteNumber(JsonPropertyName, rate.RecordsPerSecond);
        });
        return new(FormatKey(task), value);
    }

    public static TaskRate Parse(byte[] value)
    {
        using var json = JsonDocument.Parse(value);
        return new TaskRate(
            json.RootElement.GetProperty("worker_id").GetString()!,
            json.RootElement.GetProperty(JsonPropertyName).GetDouble());
    }
}
