namespace Milena.Storage;

/// <summary>Changes when an open file's bytes in the page cache may have been replaced.</summary>
/// <param name="WrittenAt">The UTC ticks of the last write by any process, as exact as the file system is.</param>
/// <param name="CacheLosses">Counts the evictions through this handle, and its reads that needed the disk.</param>
public readonly record struct FileStamp(long WrittenAt, int CacheLosses);
