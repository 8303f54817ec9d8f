namespace Milena.Connect.Runtime;

/// <summary>Estimates the memory of a record in a task: its bytes, and the objects that a plug-in sees.</summary>
internal static class RecordMemory
{
    private const long BytesPerRecord = 400;
    private const long ExpansionFactor = 4;

    public static long Of(int serializedBytes) => BytesPerRecord + (ExpansionFactor * serializedBytes);

    public static long Of(byte[]? key, byte[]? value) => Of((key?.Length ?? 0) + (value?.Length ?? 0));
}
