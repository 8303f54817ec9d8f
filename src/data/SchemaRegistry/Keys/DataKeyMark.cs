namespace Milena.SchemaRegistry.Keys;

/// <summary>
/// Notes in the topic of the schemas that there are data keys, so that the loss of their topic is noticed.
/// </summary>
internal static class DataKeyMark
{
    public static bool IsMissing(KeyState keys, RegistryState schemas) => !keys.Deks.IsEmpty && !schemas.HasDataKeys;

    public static IReadOnlyList<KeyValuePair<RecordKey, byte[]?>> DecideWrite(RegistryState schemas)
    {
        var marked = schemas with { HasDataKeys = true };
        return schemas.HasDataKeys ? [] : [new(RecordKey.UsedIds, marked.SerializeValue(RecordKey.UsedIds))];
    }
}
