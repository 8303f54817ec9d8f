using System.Reflection;
using Parquet;
using Parquet.Meta;

namespace Milena.Connectors.S3;

/// <summary>Writes field ids into the schema of a Parquet file.</summary>
/// <remarks>
/// The library's API has ids only for plain columns, and Iceberg requires them for structs, lists and maps too. So they are set in the writer's
/// private footer. A version of the library that renames these fields fails each test of Iceberg tables.
/// </remarks>
internal static class ParquetFieldIds
{
    /// <param name="ids">One for each element of the schema below its root, depth first; null for none.</param>
    public static void Set(ParquetWriter writer, IReadOnlyList<int?> ids)
    {
        var elements = ((FileMetaData)ReadField(ReadField(writer, "_footer"), "_fileMeta")).Schema;
        ArgumentOutOfRangeException.ThrowIfNotEqual(ids.Count, elements.Count - 1);
        for (var i = 0; i < ids.Count; i++)
        {
            elements[i + 1].FieldId = ids[i];
        }
    }

    private static object ReadField(object owner, string name) =>
        owner.GetType().GetField(name, BindingFlags.Instance | BindingFlags.NonPublic)?.GetValue(owner)
        ?? throw new MissingFieldException(owner.GetType().FullName, name);
}
