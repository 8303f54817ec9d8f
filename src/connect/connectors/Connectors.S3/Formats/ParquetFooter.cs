using System.Reflection;
using Parquet;
using Parquet.Meta;

namespace Milena.Connectors.S3;

/// <summary>Completes the metadata of a Parquet file where the library's API cannot.</summary>
/// <remarks>
/// The writer's footer is private. A version of the library that renames its fields fails each test that writes
/// Parquet.
/// </remarks>
internal sealed class ParquetFooter(ParquetWriter writer)
{
    private readonly FileMetaData _metadata = (FileMetaData)ReadField(ReadField(writer, "_footer"), "_fileMeta");

    /// <summary>
    /// The library has ids only for plain columns, and Iceberg requires them for structs, lists and maps too.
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
    /// The library leaves empty names out of a column's path, which then is not in the schema. Call this after the last
    /// row group.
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
