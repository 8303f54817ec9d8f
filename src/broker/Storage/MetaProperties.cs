using System.Globalization;
using System.Text;
using Milena.Model;

namespace Milena.Storage;

/// <summary>The file <c>meta.properties</c>: the cluster and node that a log directory belongs to.</summary>
/// <param name="DirectoryId">Distinguishes the directories of one node (KIP-858).</param>
public sealed record MetaProperties(string ClusterId, int NodeId, Guid DirectoryId)
{
    public const string FileName = "meta.properties";
    private const string CurrentVersion = "1";

    /// <summary>
    /// Returns null if the file is missing (<paramref name="problem"/> is empty) or unusable
    /// (<paramref name="problem"/> says why).
    /// </summary>
    public static MetaProperties? TryRead(IDisk disk, string directory, out string problem)
    {
        problem = "";
        var path = Path.Combine(directory, FileName);
        if (!disk.FileExists(path))
        {
            return null;
        }

        var values = ParseProperties(Encoding.UTF8.GetString(disk.ReadAll(path)));
        var version = values.GetValueOrDefault("version");
        if (version != CurrentVersion)
        {
            problem = $"'{path}' has the version '{version}', but only {CurrentVersion} can be read.";
            return null;
        }

        var nodeIdText = values.GetValueOrDefault("node.id");
        if (!values.TryGetValue("cluster.id", out var clusterId)
            || !int.TryParse(nodeIdText, NumberStyles.None, CultureInfo.InvariantCulture, out var nodeId))
        {
            problem = $"'{path}' lacks a cluster.id or a node.id.";
            return null;
        }

        if (!Uuid.TryParse(values.GetValueOrDefault("directory.id", ""), out var directoryId))
        {
            problem = $"'{path}' lacks a valid directory.id.";
            return null;
        }

        return new MetaProperties(clusterId, nodeId, directoryId);
    }

    public void Write(IDisk disk, string directory)
    {
        var text = string.Create(
            CultureInfo.InvariantCulture,
            $"#\nnode.id={NodeId}\ndirectory.id={Uuid.ToText(DirectoryId)}\nversion={CurrentVersion}\ncluster.id={ClusterId}\n");
        disk.Replace(Path.Combine(directory, FileName), Encoding.UTF8.GetBytes(text), sync: true);
    }

    private static Dictionary<string, string> ParseProperties(string text)
    {
        var values = new Dictionary<string, string>();
        foreach (var line in text.Split('\n', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries))
        {
            var isComment = line[0] is '#' or '!';
            if (!isComment && line.Split('=', 2) is [var key, var value])
            {
                values[key.TrimEnd()] = value.TrimStart();
            }
        }

        return values;
    }
}
