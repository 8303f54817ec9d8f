using Milena.Metadata.Configs;
using Milena.Metadata.Controller;
using Milena.Metadata.Image;
using Milena.Settings;

namespace Milena.Replication;

/// <summary>Which log directories of this broker take no new replica (<c>cordoned.log.dirs</c>, KIP-1066).</summary>
/// <remarks>
/// Read from the metadata on each call, so that it is never out of date. If a broker has no other directory, it still
/// creates replicas in a cordoned one.
/// </remarks>
public sealed class DirectoryCordons(LogDirectories directories, ConfigResolver configs)
{
    /// <summary>The paths of the cordoned directories.</summary>
    public IReadOnlySet<string> PathsIn(MetadataImage image)
    {
        var setting = Features.CordonsDirectories(image) ? configs.BrokerValue(image, CordonedLogDirs.Setting)! : "";
        return CordonedLogDirs.Of(setting, directories.Paths);
    }

    /// <summary>The ids of the cordoned directories that could be opened.</summary>
    public IReadOnlyList<Guid> IdsIn(MetadataImage image)
    {
        var cordoned = PathsIn(image);
        return
        [
            .. directories.All.Where(directory => cordoned.Contains(directory.FullPath))
                .Select(directory => directory.Identity.DirectoryId),
        ];
    }
}
