using System.Globalization;
using System.Text;
using Milena.Metadata.Controller;
using Milena.Metadata.Quorum;
using Milena.Model;
using Milena.Storage;

namespace Milena.Host.Membership;

/// <summary>
/// The file <c>milena-founding</c>: the identity that a node has agreed on with its seed nodes, before it has a
/// metadata log.
/// </summary>
/// <param name="ClusterId">Empty while nothing is agreed.</param>
/// <param name="NodeId"><see cref="NodeIdDecision.NoId"/> if the file has none. The settings must then name it.</param>
/// <param name="FirstVoters">The voters until the metadata log lists them; empty on a node that joined later.</param>
/// <remarks>
/// The directory id is written before other nodes learn it. A node that returns with its disk must keep the identity
/// that the others rely on, and a node whose disk was emptied must not.
/// </remarks>
internal sealed record BootstrapFile(Guid DirectoryId, string ClusterId, int NodeId, VoterSet FirstVoters)
{
    public const string FileName = "milena-founding";

    /// <summary>Reads the file, or returns null if it does not exist.</summary>
    /// <exception cref="InvalidDataException">The file exists but is damaged.</exception>
    public static BootstrapFile? TryRead(IDisk disk, string directory)
    {
        var path = Path.Combine(directory, FileName);
        if (!disk.FileExists(path))
        {
            return null;
        }

        var values = ParseProperties(Encoding.UTF8.GetString(disk.ReadAll(path)));
        if (TryParse(values) is not { } file)
        {
            throw new InvalidDataException(
                $"'{path}' cannot be read: it was damaged. Empty the directory to start this node as a new one.");
        }

        return file;
    }

    public void Write(IDisk disk, string directory)
    {
        var text = $"version=1\ndirectory.id={Uuid.ToText(DirectoryId)}\ncluster.id={ClusterId}\n"
            + $"node.id={NodeId.ToString(CultureInfo.InvariantCulture)}\n"
            + $"first.voters={Convert.ToHexString(VoterList.Encode(FirstVoters))}\n";
        disk.Replace(Path.Combine(directory, FileName), Encoding.UTF8.GetBytes(text), sync: true);
    }

    private static Dictionary<string, string> ParseProperties(string text)
    {
        var values = new Dictionary<string, string>();
        foreach (var line in text.Split('\n', StringSplitOptions.RemoveEmptyEntries))
        {
            if (line.Split('=', 2) is [var key, var value])
            {
                values.TryAdd(key, value);
            }
        }

        return values;
    }

    private static BootstrapFile? TryParse(Dictionary<string, string> values)
    {
        if (!values.TryGetValue("cluster.id", out var clusterId) || !values.TryGetValue("first.voters", out var voters))
        {
            return null;
        }

        if (!Uuid.TryParse(values.GetValueOrDefault("directory.id", ""), out var directoryId))
        {
            return null;
        }

        if (!int.TryParse(values.GetValueOrDefault("node.id", "-1"), CultureInfo.InvariantCulture, out var nodeId))
        {
            return null;
        }

        if (VoterList.TryDecode(Convert.FromHexString(voters)) is not { } firstVoters)
        {
            return null;
        }

        return new BootstrapFile(directoryId, clusterId, nodeId, firstVoters);
    }
}
