using System.Security.Cryptography;
using System.Text;

namespace Milena.Security.Authentication;

/// <summary>
/// SCRAM (RFC 5802, RFC 7677): the client proves that it knows the password, and the server that it knows the
/// credential; neither sends it.
/// </summary>
/// <remarks>
/// An unknown user goes through the same steps with a credential that no password matches, and fails at the last step
/// like a wrong password.
/// </remarks>
/// <param name="services">Null if services cannot log in through this mechanism.</param>
/// <param name="tokens">Null if the broker takes no delegation tokens.</param>
public sealed class ScramMechanism(ScramUsers users, ServiceLogins? services = null, DelegationTokens? tokens = null)
    : IMechanism
{
    public string Name => users.Hash.MechanismName();

    /// <summary>
    /// Whether a user's credential is the one that running nodes log in with. Their sessions outlast its replacement,
    /// because a node cannot log in again until it restarts with the new password. Called at most once for a session.
    /// </summary>
    public Func<string, ScramCredential, bool>? IsNodeLogin { get; init; }

    public IExchange Begin(ClientOrigin origin) =>
        new Exchange(users, services ?? ServiceLogins.None, tokens, origin, CreateNonce())
        {
            IsNodeLogin = IsNodeLogin,
        };

    /// <summary>
    /// Begins a login for a protocol that names the user beforehand, as PostgreSQL's does. The client can act as no
    /// other user.
    /// </summary>
    public IExchange BeginFor(string user) =>
        new Exchange(users, ServiceLogins.None, tokens: null, origin: default, CreateNonce(), user);

    /// <summary>An exchange with a fixed server nonce, for the test vectors of the RFCs.</summary>
    internal IExchange Begin(string serverNonce) =>
        new Exchange(users, ServiceLogins.None, tokens, origin: default, serverNonce);

    private static string CreateNonce() => Convert.ToBase64String(RandomNumberGenerator.GetBytes(24));

    private sealed class Exchange(
        ScramUsers users,
        ServiceLogins services,
        DelegationTokens? tokens,
        ClientOrigin origin,
        string serverNonce,
        string? user = null) : IExchange
    {
        private ClientFirst? _clientFirst;
        private ScramCredential? _credential;
        private bool _userExists;
        private bool _isFinished;
        private string _serverFirst = "";

        public Func<string, ScramCredential, bool>? IsNodeLogin { get; init; }

        public ValueTask<ExchangeStep> NextAsync(ReadOnlyMemory<byte> message, CancellationToken cancellation)
        {
            if (_isFinished)
            {
                return new(AuthenticationErrors.ExchangeAlreadyFinished);
            }

            var step = _clientFirst is null
                ? HandleClientFirst(message.Span)
                : HandleClientFinal(_clientFirst, message.Span);
            _isFinished = step is not ExchangeStep.Challenge;
            // For a delegation token, the proof only shows that the client knows the secret. The token's owner and
            // expiry must still be looked up in the cluster's metadata.
            if (step is ExchangeStep.Accepted accepted && _clientFirst!.IsOfToken)
            {
                return tokens!.AcceptAsync(_clientFirst.User, accepted.Bytes);
            }

            return new(step);
        }

        private ExchangeStep HandleClientFirst(ReadOnlySpan<byte> message)
        {
            if (!ClientFirst.TryRead(message, out var first, out var problem, user))
            {
                return AuthenticationErrors.Malformed(problem);
            }

            if (first.IsOfToken && tokens is null)
            {
                return AuthenticationErrors.Malformed(
                    $"authentication with a delegation token needs {DelegationTokens.KeySetting} in the broker");
            }

            var impersonatesWithToken = first.IsOfToken && first.ActAs.Length > 0;
            if (!ServiceLogins.IsValidActAs(first.User, first.ActAs) || impersonatesWithToken)
            {
                return AuthenticationErrors.ImpersonationDenied(first.User, first.ActAs);
            }

            _clientFirst = first;
            if (first.IsOfToken)
            {
                _credential = tokens!.DeriveCredential(users.Hash, first.User);
                _userExists = true;
            }
            else
            {
                (_credential, _userExists) = users.Find(first.User);
            }

            _serverFirst = $"r={first.Nonce}{serverNonce},s={Convert.ToBase64String(_credential.Salt.Span)},i={_credential.Iterations}";
            return new ExchangeStep.Challenge(Encoding.UTF8.GetBytes(_serverFirst));
        }

        private ExchangeStep HandleClientFinal(ClientFirst first, ReadOnlySpan<byte> message)
        {
            if (!ClientFinal.TryRead(message, out var last))
            {
                return AuthenticationErrors.Malformed(
                    "the second message of SCRAM has a channel binding, a nonce and a proof");
            }

            // Old versions of librdkafka send the client nonce twice. Kafka 4 rejects that too.
            if (last.Nonce == first.Nonce + first.Nonce + serverNonce)
            {
                return AuthenticationErrors.OldLibrdkafka;
            }

            if (last.Nonce != first.Nonce + serverNonce
                || last.Binding != Convert.ToBase64String(Encoding.UTF8.GetBytes(first.Header)))
            {
                return AuthenticationErrors.Malformed(
                    "the second message of SCRAM repeats the nonce and the header of the exchange");
            }

            var hash = users.Hash;
            var authMessage = Encoding.UTF8.GetBytes($"{first.Bare},{_serverFirst},{last.WithoutProof}");
            var signature = hash.Hmac(_credential!.StoredKey.Span, authMessage);
            if (last.Proof.Length != signature.Length)
            {
                return AuthenticationErrors.Malformed(
                    $"a proof of {hash.MechanismName()} has {signature.Length} bytes");
            }

            // The proof is the client key XOR the signature. The recovered key must hash to the stored key.
            for (var i = 0; i < signature.Length; i++)
            {
                signature[i] ^= last.Proof[i];
            }

            var isProofValid = CryptographicOperations.FixedTimeEquals(
                hash.Digest(signature), _credential.StoredKey.Span);
            var serverSignature = hash.Hmac(_credential.ServerKey.Span, authMessage);
            if (!isProofValid || !_userExists)
            {
                var rejection = AuthenticationErrors.WrongCredentials(first.User);
                var hint = users.IsEmpty ? $"; the cluster has no {hash.MechanismName()} user, and MILENA_ADD_SCRAM sets the first" : "";
                return rejection with { Reason = rejection.Reason + hint, Bytes = "e=invalid-proof"u8.ToArray() };
            }

            var serverFinal = Encoding.UTF8.GetBytes("v=" + Convert.ToBase64String(serverSignature));
            return services.Accept(first.User, first.ActAs, origin, serverFinal)
                .AttachCredential(WatchCredential(first.User, _credential));
        }

        private SessionCredential WatchCredential(string name, ScramCredential credential)
        {
            var isNodeLogin = new Lazy<bool>(() => IsNodeLogin?.Invoke(name, credential) == true);
            return new SessionCredential(() => users.IsCurrent(name, credential) || isNodeLogin.Value);
        }
    }
}
