using System.Globalization;
using System.Text;

namespace Milena.Connectors.S3;

/// <summary>
/// Names objects by the topic, partition and offset of their first record, so that the same records always make the
/// same object.
/// </summary>
internal sealed class ObjectNames(ConfigValues config)
{
    /// <summary>The maximum length of an object's name, the same in all stores.</summary>
    private const int MaxBytes = 1024;
    private const int ReservedSuffixBytes = 64;

    private readonly string _topicsDir = config.GetString(SinkConfig.TopicsDir).Trim();
    private readonly string _directoryDelimiter = config.GetString(SinkConfig.DirectoryDelimiter);
    private readonly string _fileDelimiter = config.GetString(SinkConfig.FileDelimiter);
    private readonly string _offsetFormat = $"D{config.GetInt(SinkConfig.OffsetWidth)}";
    private readonly string _affix = config.GetString(SinkConfig.Affix).ToUpperInvariant();

    /// <summary>The last result, because consecutive records usually share their folder.</summary>
    private (string Topic, string Folder, string? Schema, string Whole)? _last;

    /// <summary>The full path of a record's folder.</summary>
    /// <param name="folder">The part below the topic's folder.</param>
    public string GetFolderPath(SinkRecord record, string folder)
    {
        var schemaName = record.ValueSchema?.Name;
        if (_last is { } last && (last.Topic, last.Folder, last.Schema) == (record.Topic, folder, schemaName))
        {
            return last.Whole;
        }

        var path = BuildFolderPath(record, folder);
        _last = (record.Topic, folder, schemaName, path);
        return path;
    }

    /// <summary>
    /// The name of an object that starts with this record, without its extension. It uses the record's original topic,
    /// which differs from the folder's if a transform has changed it.
    /// </summary>
    /// <param name="offset">The offset to put in the name.</param>
    /// <exception cref="DataException">No store would accept the name.</exception>
    public string GetObjectName(SinkRecord record, string folder, long offset)
    {
        var name = $"{folder}{_directoryDelimiter}{record.Origin.Topic}{_fileDelimiter}{record.Origin.Partition.ToString(CultureInfo.InvariantCulture)}"
            + $"{_fileDelimiter}{offset.ToString(_offsetFormat, CultureInfo.InvariantCulture)}";
        if (Encoding.UTF8.GetByteCount(name) > MaxBytes - ReservedSuffixBytes)
        {
            throw new DataException(
                $"The object's name would be longer than the {MaxBytes} bytes that stores take: {name[..100]}...");
        }

        // Refuse segments of one or two dots, which would be resolved as relative paths in the URL.
        if (name.Split('/').Any(part => part is "." or "..") || name.Any(char.IsControl))
        {
            throw new DataException($"No object can have the name {name}");
        }

        return name;
    }

    private string BuildFolderPath(SinkRecord record, string folder)
    {
        var inTopic = _affix switch
        {
            "PREFIX" => $"schema_name={record.ValueSchema?.Name ?? "null"}{_directoryDelimiter}{folder}",
            "SUFFIX" => $"{folder}{_directoryDelimiter}schema_name={record.ValueSchema?.Name ?? "null"}",
            _ => folder,
        };
        if (_topicsDir.Length == 0)
        {
            return $"{record.Topic}{_directoryDelimiter}{inTopic}";
        }

        return $"{_topicsDir}{_directoryDelimiter}{record.Topic}{_directoryDelimiter}{inTopic}";
    }
}
