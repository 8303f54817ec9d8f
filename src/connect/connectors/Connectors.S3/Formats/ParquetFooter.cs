using System.Reflection;
using Parquet;
using Parquet.Meta;

namespace Milena.Connectors.S3;

/// <summary>Sets Parquet file metadata that the Parquet library's API does not expose.</summary>
/// <remarks>
/// The writer's footer is private, so it is accessed through reflection. If a new library version renames the fields,
/// every test that writes Parquet fails.
/// </remarks>
internal sealed class ParquetFooter(ParquetWriter writer)
{
    private readonly FileMetaData _metadata = (FileMetaData)ReadField(ReadField(writer, "_footer"), "_fileMeta");

    /// <summary>
    /// Sets all field ids. The library supports ids only on leaf columns, but Iceberg also requires them on structs,
    /// lists and maps.
    /// </summary>
    /// <param name="ids">One for each element of the schema below its root, depth first; null for none.</param>
    public void SetFieldIds(IReadOnlyList<int?> ids)
    {
        ArgumentOutOfRangeException.ThrowIfNotEqual(ids.Count, _metadata.Schema.Count - 1);
        for (var i = 0; i < ids.Count; i++)
        {
            _metadata.Schema[i + 1].FieldId = ids[i];
        }
    }

    /// <summary>
    /// Repairs the column paths. The library omits empty names from a path, so that the path no longer matches the
    /// schema. Call this after the last row group.
    /// </summary>
    public void RestorePaths()
    {
        var elements = new Queue<SchemaElement>(_metadata.Schema);
        var paths = new List<List<string>>();
        CollectLeafPaths(elements.Dequeue(), []);
        foreach (var (column, path) in _metadata.RowGroups.SelectMany(group => group.Columns.Zip(paths)))
        {
            column.MetaData!.PathInSchema = path;
        }

        // The schema lists its elements depth first, so an element's children are next in the queue.
        void CollectLeafPaths(SchemaElement element, List<string> path)
        {
            var childCount = element.NumChildren ?? 0;
            if (childCount <= 0)
            {
                paths.Add(path);
            }

            for (var i = 0; i < childCount; i++)
            {
                var child = elements.Dequeue();
                CollectLeafPaths(child, [.. path, child.Name]);
            }
        }
    }

    private static object ReadField(object owner, string name) =>
        owner.GetType().GetField(name, BindingFlags.Instance | BindingFlags.NonPublic)?.GetValue(owner)
        ?? throw new MissingFieldException(owner.GetType().FullName, name);
}
