using System.Globalization;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using Milena.Model;
using Milena.Storage;

namespace Milena.Metadata.Quorum;

/// <summary>
/// Kafka's file <c>quorum-state</c> beside the metadata log: the epoch and the vote, as one line of JSON.
/// </summary>
/// <remarks>
/// Replaced as a whole, and durable when <see cref="Write"/> returns. Version 1 is written, 0 (without directory ids)
/// is read too.
/// </remarks>
public sealed class QuorumStateFile(IDisk disk, string folder)
{
    public const string FileName = "quorum-state";

    private const int CurrentVersion = 1;
    private const int None = -1;

    private readonly string _path = Path.Combine(folder, FileName);

    /// <summary><see cref="ElectionState.Initial"/> when there is no file.</summary>
    /// <exception cref="InvalidDataException">
    /// The file cannot be read. It may contain a vote, so the replica must not join the quorum.
    /// </exception>
    public ElectionState Read() => disk.FileExists(_path) ? ReadFile() : ElectionState.Initial;

    /// <summary>Null when the file is missing or damaged.</summary>
    internal ElectionState? TryRead()
    {
        try
        {
            return disk.FileExists(_path) ? Read() : null;
        }
        catch (InvalidDataException)
        {
            return null;
        }
    }

    public void Write(ElectionState state)
    {
        // No value needs escaping, and the serializer's first use would delay the first election.
        var json = string.Create(
            CultureInfo.InvariantCulture,
            $"{{\"leaderId\":{state.LeaderId ?? None},\"leaderEpoch\":{state.Epoch},\"votedId\":{state.Voted?.Id ?? None},"
                + $"\"votedDirectoryId\":\"{Uuid.ToText(state.Voted?.DirectoryId ?? Guid.Empty)}\",\"data_version\":{CurrentVersion}}}");
        disk.Replace(_path, Encoding.UTF8.GetBytes(json), sync: true);
    }

    private ElectionState ReadFile()
    {
        try
        {
            return ParseElectionState(JsonNode.Parse(disk.ReadAll(_path)));
        }
        catch (Exception e)
            when (e is JsonException or InvalidOperationException or FormatException or ArgumentException)
        {
            throw new InvalidDataException(
                $"'{_path}' cannot be read, and with it the vote of this replica: {e.Message}", e);
        }
    }

    private ElectionState ParseElectionState(JsonNode? json)
    {
        int ReadNumber(string name) => json?[name]?.GetValue<int>() ?? throw new FormatException($"it has no {name}");
        var version = ReadNumber("data_version");
        if (version is < 0 or > CurrentVersion)
        {
            throw new FormatException($"version {version} is not known");
        }

        var directoryId = Guid.Empty;
        if (version > 0 && !Uuid.TryParse(json!["votedDirectoryId"]?.GetValue<string>(), out directoryId))
        {
            throw new FormatException("it has no valid votedDirectoryId");
        }

        var leader = ReadNumber("leaderId");
        var voted = ReadNumber("votedId");
        int? leaderId = leader == None ? null : leader;
        ReplicaKey? vote = voted == None ? null : new ReplicaKey(voted, directoryId);
        return new ElectionState(ReadNumber("leaderEpoch"), leaderId, vote);
    }
}
