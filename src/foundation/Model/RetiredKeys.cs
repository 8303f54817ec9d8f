using System.Text;

namespace Milena.Model;

/// <summary>
/// A topic with a key index keeps a key's last tombstone, because its offset is the key's version. A key that is never
/// used again needs no version, so its tombstone and its index entry may go.
/// </summary>
internal static class RetiredKeys
{
    /// <summary>The header of the tombstone that retires a key. Its value is ignored.</summary>
    public const string Header = "milena.key.retired";

    public static bool IsRetiredBy(scoped in RecordView record)
    {
        if (record.HasValue)
        {
            return false;
        }

        var headers = record.Headers;
        while (headers.TryRead(out var name, out _, out _))
        {
            if (Ascii.Equals(name, Header))
            {
                return true;
            }
        }

        return false;
    }
}
