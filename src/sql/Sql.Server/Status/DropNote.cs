using System.Text.Json;
using System.Text.Json.Serialization;
using Milena.Platform;

namespace Milena.Sql.Server.Status;

/// <summary>What one task has left out of its query's results, as stored in the metadata of its offsets.</summary>
/// <remarks>A task commits only some of its partitions, so the others may have older notes.</remarks>
/// <param name="Task">The task's id.</param>
/// <param name="Sequence">Grows with each change. Of a task's notes, the highest one counts.</param>
/// <param name="AcceptedAtMs">When a user had last accepted the results, before all that the note counts.</param>
internal sealed record DropNote(string Task, long Sequence, long AcceptedAtMs)
{
    private const string Prefix = "drops=";

    /// <summary>The records that the results lack, including those of <see cref="Keys"/>.</summary>
    public long Dropped { get; init; }

    /// <summary>The hashes of some table keys whose latest record was dropped, as 8 bytes each.</summary>
    public byte[]? Keys { get; init; }

    /// <summary>The failures of expressions in the present rows.</summary>
    public long Failed { get; init; }

    /// <summary>Further failures in the present rows, which a user has accepted.</summary>
    public long AcceptedFailed { get; init; }

    /// <summary>The records that were outside the times that the query accepts.</summary>
    public long Late { get; init; }

    public DropCause? LastDrop { get; init; }

    public DropCause? LastFailure { get; init; }

    /// <returns>Null if the metadata has no note.</returns>
    public static DropNote? Read(string metadata)
    {
        var entry = Array.Find(metadata.Split(' '), part => part.StartsWith(Prefix, StringComparison.Ordinal));
        try
        {
            return entry is null ? null : JsonSerializer.Deserialize(entry[Prefix.Length..], NoteJson.Default.DropNote);
        }
        catch (JsonException)
        {
            // Another program has committed this offset, with metadata of its own.
            return null;
        }
    }

    /// <summary>Escapes the spaces in strings, because they separate the entries of the metadata.</summary>
    public string ToEntry()
    {
        var json = JsonSerializer.Serialize(this, NoteJson.Default.DropNote);
        return Prefix + json.Replace(" ", @"\u0020", StringComparison.Ordinal);
    }
}

[JsonSourceGenerationOptions(
    PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase,
    DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingDefault)]
[JsonSerializable(typeof(DropNote))]
internal sealed partial class NoteJson : JsonSerializerContext;
