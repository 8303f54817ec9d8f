using System.Globalization;

namespace Milena.Security.Authentication;

/// <summary>The initial user of a cluster without users, in the syntax of Kafka's <c>kafka-storage format --add-scram</c>.</summary>
public sealed record InitialUser(string Name, ScramHash Hash, ScramCredential Credential)
{
    private const string Form = "SCRAM-SHA-512=[name=admin,password=SECRET]";

    /// <param name="text">
    /// The mechanism, followed in brackets by <c>name</c>, either <c>password</c> or <c>saltedpassword</c>, and optionally <c>salt</c> and
    /// <c>iterations</c>. Values may be in double quotes. Salt and salted password are in Base64.
    /// </param>
    /// <exception cref="FormatException">The text is malformed. The message does not quote it, because it contains a password.</exception>
    public static InitialUser Parse(string text)
    {
        if (text.Trim().Split('=', 2) is not [var mechanism, ['[', .. var inner, ']']] || ScramHashes.Find(mechanism.Trim()) is not { } hash)
        {
            throw new FormatException($"A first user is written as {Form}, with SCRAM-SHA-256 or SCRAM-SHA-512 in front.");
        }

        var values = Values(inner);
        var iterations = ScramCredential.MinIterations;
        if (values.Remove("iterations", out var count) && (!int.TryParse(count, NumberStyles.None, CultureInfo.InvariantCulture, out iterations)
            || iterations is < ScramCredential.MinIterations or > ScramCredential.MaxIterations))
        {
            throw new FormatException($"The iterations of a first user are from {ScramCredential.MinIterations} to {ScramCredential.MaxIterations}.");
        }

        var salt = values.Remove("salt", out var saltText) ? Decode("salt", saltText) : null;
        if (!values.Remove("name", out var name) || name.Length == 0)
        {
            throw new FormatException($"A first user has a name: {Form}.");
        }

        var hasPassword = values.Remove("password", out var password);
        if (hasPassword == values.Remove("saltedpassword", out var salted)
            || (salted is not null && salt is null)
            || password is ""
            || values.Count > 0)
        {
            throw new FormatException(
                $"A first user has either a password, or a saltedpassword with its salt, and nothing but name, salt and iterations beside: {Form}.");
        }

        if (salted is not null && Decode("saltedpassword", salted).Length != hash.Length())
        {
            throw new FormatException($"A salted password for {hash.MechanismName()} has {hash.Length()} bytes.");
        }

        return new InitialUser(name, hash, salt is null
            ? ScramCredential.Of(hash, password!, iterations)
            : ScramCredential.Of(
                hash,
                salt,
                salted is null ? ScramCredential.SaltedPassword(hash, password!, salt, iterations) : Decode("saltedpassword", salted),
                iterations));
    }

    private static Dictionary<string, string> Values(string text)
    {
        var values = new Dictionary<string, string>();
        var position = 0;
        while (position < text.Length)
        {
            var equals = text.IndexOf('=', position);
            if (equals < 0)
            {
                throw new FormatException($"Between the brackets of a first user stand pairs with = and commas between: {Form}.");
            }

            var key = text[position..equals].Trim();
            var isQuoted = equals + 1 < text.Length && text[equals + 1] == '"';
            var start = isQuoted ? equals + 2 : equals + 1;
            var end = text.IndexOf(isQuoted ? '"' : ',', start);
            if (end < 0)
            {
                if (isQuoted)
                {
                    throw new FormatException("A value of a first user begins with a double quote and does not end with one.");
                }

                end = text.Length;
            }

            if (!values.TryAdd(key, text[start..end]))
            {
                throw new FormatException($"A first user has {key} twice.");
            }

            position = end + (isQuoted ? 1 : 0);
            position += position < text.Length && text[position] == ',' ? 1
                : position < text.Length ? throw new FormatException("Behind a quoted value of a first user stands a comma, or nothing.")
                : 0;
        }

        return values;
    }

    private static byte[] Decode(string key, string text)
    {
        var bytes = new byte[text.Length];
        if (!Convert.TryFromBase64String(text, bytes, out var length) || length <= 0)
        {
            throw new FormatException($"The {key} of a first user is no Base64.");
        }

        return bytes[..length];
    }
}
