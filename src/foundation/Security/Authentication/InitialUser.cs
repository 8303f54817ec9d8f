using System.Globalization;

namespace Milena.Security.Authentication;

/// <summary>
/// The initial user of a cluster without users, in the syntax of Kafka's <c>kafka-storage format --add-scram</c>.
/// </summary>
public sealed record InitialUser(string Name, ScramHash Hash, ScramCredential Credential)
{
    private const string Example = "SCRAM-SHA-512=[name=admin,password=SECRET]";

    /// <summary>The same user with the credential of another mechanism; null if only one is named.</summary>
    public InitialUser? WithOtherMechanism { get; init; }

    /// <param name="text">
    /// The mechanism, or both with a comma, followed in brackets by <c>name</c>, either <c>password</c> or
    /// <c>saltedpassword</c>, and optionally <c>salt</c> and <c>iterations</c>. Values may be in double quotes. Salt
    /// and salted password are in Base64.
    /// </param>
    /// <exception cref="FormatException">
    /// The text is malformed. The message does not quote it, because it contains a password.
    /// </exception>
    public static InitialUser Parse(string text)
    {
        if (text.Trim().Split('=', 2) is not [var mechanisms, ['[', .. var inner, ']']])
        {
            throw CreateSyntaxError();
        }

        var names = mechanisms.Split(',', 2);
        var other = names.Length > 1 ? ParseForMechanism(names[1], inner) : null;
        return ParseForMechanism(names[0], inner) with { WithOtherMechanism = other };
    }

    private static FormatException CreateSyntaxError() =>
        new($"A first user is written as {Example}, with SCRAM-SHA-256 or SCRAM-SHA-512 in front.");

    private static InitialUser ParseForMechanism(string mechanism, string inner)
    {
        var hash = ScramHashes.Find(mechanism.Trim()) ?? throw CreateSyntaxError();
        var values = ParsePairs(inner);
        var iterations = ScramCredential.MinIterations;
        if (values.Remove("iterations", out var iterationsText))
        {
            iterations = ParseIterations(iterationsText);
        }

        var salt = values.Remove("salt", out var saltText) ? DecodeBase64("salt", saltText) : null;
        if (!values.Remove("name", out var name) || name.Length == 0)
        {
            throw new FormatException($"A first user has a name: {Example}.");
        }

        var hasPassword = values.Remove("password", out var password);
        var hasSaltedPassword = values.Remove("saltedpassword", out var saltedText);
        var isPasswordForm = hasPassword && !hasSaltedPassword && password is not "";
        var isSaltedForm = hasSaltedPassword && !hasPassword && salt is not null;
        var hasUnknownKeys = values.Count > 0;
        if (!(isPasswordForm || isSaltedForm) || hasUnknownKeys)
        {
            throw new FormatException(
                $"A first user has either a password, or a saltedpassword with its salt, and nothing but name, salt and iterations beside: {Example}.");
        }

        var saltedPassword = saltedText is null ? null : DecodeBase64("saltedpassword", saltedText);
        if (saltedPassword is not null && saltedPassword.Length != hash.Length())
        {
            throw new FormatException($"A salted password for {hash.MechanismName()} has {hash.Length()} bytes.");
        }

        if (salt is null)
        {
            return new InitialUser(name, hash, ScramCredential.Of(hash, password!, iterations));
        }

        saltedPassword ??= ScramCredential.SaltedPassword(hash, password!, salt, iterations);
        return new InitialUser(name, hash, ScramCredential.Of(hash, salt, saltedPassword, iterations));
    }

    private static int ParseIterations(string text)
    {
        if (!int.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var iterations)
            || iterations is < ScramCredential.MinIterations or > ScramCredential.MaxIterations)
        {
            throw new FormatException(
                $"The iterations of a first user are from {ScramCredential.MinIterations} to {ScramCredential.MaxIterations}.");
        }

        return iterations;
    }

    private static Dictionary<string, string> ParsePairs(string text)
    {
        var values = new Dictionary<string, string>();
        var position = 0;
        while (position < text.Length)
        {
            var equalsIndex = text.IndexOf('=', position);
            if (equalsIndex < 0)
            {
                throw new FormatException(
                    $"Between the brackets of a first user stand pairs with = and commas between: {Example}.");
            }

            var key = text[position..equalsIndex].Trim();
            var isQuoted = equalsIndex + 1 < text.Length && text[equalsIndex + 1] == '"';
            var start = isQuoted ? equalsIndex + 2 : equalsIndex + 1;
            var terminator = isQuoted ? '"' : ',';
            var end = text.IndexOf(terminator, start);
            if (end < 0)
            {
                if (isQuoted)
                {
                    throw new FormatException(
                        "A value of a first user begins with a double quote and does not end with one.");
                }

                end = text.Length;
            }

            if (!values.TryAdd(key, text[start..end]))
            {
                throw new FormatException($"A first user has {key} twice.");
            }

            var separatorIndex = isQuoted ? end + 1 : end;
            if (separatorIndex < text.Length && text[separatorIndex] != ',')
            {
                throw new FormatException("Behind a quoted value of a first user stands a comma, or nothing.");
            }

            position = separatorIndex + 1;
        }

        return values;
    }

    private static byte[] DecodeBase64(string key, string text)
    {
        var bytes = new byte[text.Length];
        if (!Convert.TryFromBase64String(text, bytes, out var length) || length <= 0)
        {
            throw new FormatException($"The {key} of a first user is no Base64.");
        }

        return bytes[..length];
    }
}
